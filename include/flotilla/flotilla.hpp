// Includes what most programs need. Optional headers include typed.hpp (C++ values as arguments and rows), standard.hpp
// (ready-made commands), client.hpp, asio.hpp, http.hpp, redis.hpp and testing.hpp.
#pragma once

#include "flotilla/command.hpp"
#include "flotilla/db.hpp"
#include "flotilla/error.hpp"
#include "flotilla/event.hpp"
#include "flotilla/feed.hpp"
#include "flotilla/metrics.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "flotilla/stream.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "flotilla/version.h"
#include "flotilla/write.hpp"
