// The parts of client/worker that a stream worker is made of.
#pragma once

#include "client/worker/topic_access.hpp"
#include "services/streams/core/failure.hpp"

namespace pessoa::streams {

using client::attached;
using client::cluster_access;
using client::partition_reader;
using client::pending;
using client::routine;

} // namespace pessoa::streams
