// A sink that can tell, without writing, whether some records would block it.
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::connect {

// A second base class of such a sink.
class judging_sink {
public:
  virtual ~judging_sink() = default;
  // A record that is merely bad is no error. Requires: the topic was checked without a problem.
  virtual result<void> judge_record(const client::topic_info& topic, const client::received& record) = 0;
};

} // namespace pessoa::connect
