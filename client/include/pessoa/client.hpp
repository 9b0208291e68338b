// Everything of the client at once. The parts stand alone too.
#pragma once

#include "pessoa/admin.hpp"
#include "pessoa/bucket_admin.hpp"
#include "pessoa/cluster.hpp"
#include "pessoa/consumer.hpp"
#include "pessoa/keyed_topic.hpp"
#include "pessoa/producer.hpp"
#include "pessoa/queue.hpp"
#include "pessoa/queue_admin.hpp"
