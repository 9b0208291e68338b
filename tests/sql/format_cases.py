"""Generated formats of times and numbers, with texts that fit them and texts that nearly do."""
import re
from datetime import datetime, timedelta, timezone
from decimal import Decimal

READ = {"YYYY": "%Y", "yyyy": "%Y", "YY": "%y", "YYY": "%y", "MM": "%m", "Mon": "%b", "MONTH": "%B", "month": "%B", "DD": "%d", "dd": "%d",
        "DDD": "%j", "Dy": "%a", "DAY": "%A", "HH24": "%H", "HH12": "%I", "HH": "%I", "AM": "%p", "pm": "%p", "MI": "%M", "SS": "%S",
        "US": "%f", "MS": "%f", "FF1": "%f", "FF3": "%f", "FF6": "%f", "FMDD": "%-d", "FMMM": "%-m", "DDth": "%-dth", "P.M.": "p.m."}
PRINTED = [*READ, *"Y Q WW W D IYYY IYY IY I IW ID IDDD SSSS SSSSS FF2 FF4 ff5 TZH TZM OF of Month MON mon Day day DY dy a.m. hh24".split()]
GAPS = ["-", "/", ".", " ", " ", ":", ", ", "  ", "", '"T"', '" às "', "年", " - "]
LITERALS = [*GAPS, '"Q"', r'\"', r'"a\"Y"', "x", "\\", "01", "é", '"DD']


def some_time(rng):
    year = rng.choice([2026, 2026, 2024, rng.randint(1950, 2060), rng.randint(1002, 9998)])
    day = rng.choice([rng.randrange(365), rng.randrange(-4, 5), 59, 87, 297])
    micros = rng.choice([0, 43_200 * 10**6, 9000 * 10**6, 86_399_999_999, rng.randrange(86_400 * 10**6), rng.randrange(86_400) * 10**6])
    return datetime(year, 1, 1, tzinfo=timezone.utc) + timedelta(days=day, microseconds=micros)


def damaged(rng, text, alphabet):
    for _ in range(rng.choice([0, 0, 0, 1, 1, 2])):
        at = rng.randrange(len(text) + 1)
        text = rng.choice([text[:at], text[:at] + text[at + 1:], text[:at] + rng.choice(alphabet) + text[at:],
                           text[:at] + rng.choice(alphabet) + text[at + 1:], text.replace("0", "", 1), text.upper()])
    return text or " "


def printing_case(rng):
    parts = [rng.choice(["", "", "", "FM"]) + rng.choice(PRINTED).removeprefix("FM") + rng.choice(["", "", "", "TH ", "th "])
             + rng.choice([each for each in LITERALS if each]) for _ in range(rng.randint(1, 9))]
    return "".join(parts), [some_time(rng).isoformat() for _ in range(20)]


def reading_case(rng):
    def some(*names):
        return [rng.choice(each.split()) for each in names]

    names = some("YYYY YYYY yyyy YY YYY") + rng.choice([some("MM MM FMMM Mon MONTH month", "DD DD dd FMDD DDth")] * 6 + [["DDD"], ["MM"]])
    names += some("Dy DAY") * (rng.random() < 0.2)
    rng.shuffle(names)
    names += rng.choice([[], some("HH24 HH24 HH", "MI MI MI MM"), some("HH12 HH", "MI", "SS", "AM pm P.M."),
                         some("HH24", "MI", "SS", "US MS FF1 FF3 FF6")])
    one_gap = rng.choice([None, None, "", "-"])
    gaps = [rng.choice(GAPS) if one_gap is None else one_gap for _ in names[1:]] + [""]
    zone = rng.choice(["", "", "", "TZH", " TZH:TZM", "TZHTZM"]) if len(names) > 4 else ""

    def text():
        at = some_time(rng)
        out = "".join(at.strftime(READ[name])[:3 if name in ("MS", "FF3") else 20] + gap.strip('"') for name, gap in zip(names, gaps))
        offset = zone.replace("TZH", rng.choice(["+01", "-03", "+5", "-00", "+16"])).replace("TZM", rng.choice(["00", "30"]))
        changed = damaged(rng, out + offset, "0123456789 -+/.:xé")
        # PostgreSQL completes a negative short year, as -26 to 1974, and we refuse it.
        may_be_negative = {"YY", "YYY"} & set(names) and re.search(r"(^|\D)-\d", changed)
        return out + offset if may_be_negative else changed

    form = "FX" * (rng.random() < 0.1) + "".join(map("".join, zip(names, gaps))) + zone
    is_refused = "DDD" in form and ("DDD" not in names or "MM" in names or "DDDD" in form)
    return reading_case(rng) if is_refused else (form, [text() for _ in range(40)])


def number_case(rng):
    """Also returns the number that each undamaged text spells."""
    comma, point, currency = rng.choice(["", ",", "G"]), rng.choice([".", "D", "d", ""]), rng.choice(["", "", "L", "$", '"EUR "'])
    before, behind = rng.choice([("", ""), ("", ""), ("S", ""), ("", "S"), ("", "MI"), ("MI", ""), ("SG", ""), ("", "PL"), ("", "PR")])
    whole, scale = comma.join([rng.choice(["9", "99", "999", "009"]), *["999"] * rng.randint(0, 2)]), rng.randint(1, 3) * bool(point)
    texts = {}
    for _ in range(40):
        number = Decimal(rng.randrange(10 ** rng.randint(1, 9))).scaleb(-rng.choice([scale, scale, 0, 2]))
        text = rng.choice([currency.strip('"').replace("L", "$")] * 4 + ["", "€", " "]) + format(number, ",f" if comma else "f")
        if rng.random() < 0.3:
            number, text = -number, f"<{text}>" if behind == "PR" else text + "-" if behind else "-" + text
        changed = damaged(rng, text, "0123456789 -+,.x€")
        texts[changed] = number if changed == text else None
    return "FM" * (rng.random() < 0.15) + before + currency + whole + point + "9" * scale + behind, texts
