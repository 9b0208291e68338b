#include "tests/support/log_fixture.hpp"

using namespace pessoa;
using namespace pessoa::tests;

TEST_CASE_METHOD(log_fixture, "log: a reader does not close a segment that a truncation made active again",
                 "[persistence]") {
  open();
  for (int segment = 0; segment < 2; ++segment) {
    append_synced(2);
    log->roll().value();
  }
  log->read(offset{2}, offset{4}, 4096).value();
  log->truncate(offset{3}).value();
  append();
  disk.faults().inject({sim::disk_operation::write_back, sim::disk_fault::error, 1, 1, ""});
  log->read(offset{0}, offset{2}, 4096).value();
  CHECK(disk.open_files().contains(segment_path(2)));
  CHECK(log->sync().value() == offset{4});
  crash();
  open();
  CHECK(log->log_end() == offset{4});
}
