"""The comparison of RPC schemas finds planted breaking changes, and allows growth."""
import tempfile
import unittest
from pathlib import Path

from rpc_growth import breaks

SCHEMA = """@0xd3a8f1c2b4e59607;
const limit :UInt32 = 10;
const origin :Point = (x = 1);
enum Colour { red @0; green @1; }
struct Point { x @0 :Int32; y @1 :Int32 = -1; }
struct Unused { text @0 :Text = "a"; }
struct Shape {
  points @0 :List(Point);
  sizes @1 :List(Int16) = [1, 2];
  fill :union { none @2 :Void; colour @3 :Colour; }
  union { open @4 :Void; closed @5 :Void; }
  mark @6 :Void;
}
interface Base {}
interface Canvas extends(Base) {
  draw @0 (shape :Shape, times :UInt8 = 1) -> (done :Bool);
  clear @1 () -> ();
  move @2 Point -> Point;
}
"""

# What is replaced, by what, and the finding.
BREAKING = [
    ("0xd3a8f1c2b4e59607", "0xd3a8f1c2b4e59608", "Point: id"),
    ("struct Unused {", "struct Unused @0xe3a8f1c2b4e59607 {", "Unused: id"),
    ("struct Unused", "struct Renamed", "Unused: id .* gone"),
    ("interface Base {}\ninterface Canvas extends(Base)", "struct Base {}\ninterface Canvas", "Base: kind"),
    ("mark @6 :Void;", "", "Shape.mark: ordinal .* gone"),
    ("y @1", "z @1", "Point.y: ordinal .* gone"),
    ("x @0 :Int32; y @1", "x @1 :Int32; y @0", "Point.x: ordinal"),
    ("x @0 :Int32", "x @0 :UInt32", "Point.x: type"),
    ("x @0 :Int32", "x @0 :Int64", "Point.y: offset"),
    ("List(Point)", "List(Unused)", "Shape.points: type"),
    ("= -1", "= -2", "Point.y: default"),
    ('= "a"', '= "b"', "Unused.text: default"),
    ("[1, 2]", "[1, 3]", "Shape.sizes: default"),
    ("List(Point)", "List(Point) = [(x = 1)]", "Shape.points: default"),
    ("}\n  mark @6 :Void;", "mark @6 :Void; }", "Shape.mark: place in a union"),
    ("fill :union", "fill :group", "Shape.fill.none: place in a union"),
    ("colour @3 :Colour", "colour @3 :Text", "Shape: offset of the union's tag"),
    ("green @1;", "", "Colour.green: ordinal .* gone"),
    ("red @0; green @1;", "red @1; green @0;", "Colour.red: ordinal"),
    ("move @2 Point -> Point;", "", "Canvas.move: ordinal .* gone"),
    ("clear @1 () -> ();\n  move @2", "clear @2 () -> ();\n  move @1", "Canvas.clear: ordinal"),
    ("Point -> Point", "Shape -> Point", "Canvas.move: params"),
    ("Point -> Point", "Point -> Shape", "Canvas.move: results"),
    ("(shape :Shape,", "(first :Text, shape :Shape,", r"draw\$Params.shape: ordinal"),
    ("UInt8 = 1", "UInt8 = 2", r"draw\$Params.times: default"),
    ("done :Bool", "done :Text", r"draw\$Results.done: type"),
    (" extends(Base)", "", "Canvas: superclass .* gone"),
    ("UInt32 = 10", "UInt32 = 11", "limit: value"),
    ("limit :UInt32", "limit :UInt64", "limit: type"),
    ("(x = 1)", "(x = 2)", "origin: value"),
]

GROWING = [
    ("interface Base {}", "interface Base { ping @0 (); }  # a comment\nstruct New {}\nconst other :Bool = true;"),
    ("= -1;", "= -1; z @2 :Int64; label @3 :Text;"),
    ("x @0 :Int32; y @1 :Int32 = -1;", "y @1 :Int32 = -1; x @0 :Int32 = 0;"),
    ("green @1;", "green @1; blue @2;"),
    ("colour @3 :Colour;", "colour @3 :Colour; image @7 :Data;"),
    ("points @0", "style :group { width @7 :UInt8; } points @0"),
    ("UInt8 = 1) -> (done :Bool", "UInt8 = 1, fast :Bool) -> (done :Bool, took :UInt32"),
    ("interface Canvas extends(Base)", "interface More {}\ninterface Canvas extends(More, Base)"),
]


class RpcGrowth(unittest.TestCase):
    def breaks_after(self, before, after):
        self.assertEqual(SCHEMA.count(before), 1)
        with tempfile.TemporaryDirectory() as folder:
            old, new = Path(folder, "old.capnp"), Path(folder, "new.capnp")
            old.write_text(SCHEMA)
            new.write_text(SCHEMA.replace(before, after))
            return breaks(old, new)

    def test_breaking_changes_are_found(self):
        for before, after, finding in BREAKING:
            with self.subTest(before=before, after=after):
                self.assertRegex("\n".join(self.breaks_after(before, after)), finding)

    def test_growth_is_allowed(self):
        for before, after in GROWING:
            with self.subTest(after=after):
                self.assertEqual(self.breaks_after(before, after), [])


if __name__ == "__main__":
    unittest.main()
