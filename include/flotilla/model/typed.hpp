// Includes flotilla/typed.hpp without add_typed() of version 0.1.0, whose msgpack.hpp would double the compile time. A program
// that includes flotilla/typed.hpp itself still gets it.
#pragma once

#include "flotilla/model/stored.hpp"

#define FLOTILLA_WITHOUT_ADD_TYPED
#include "flotilla/typed.hpp"
#undef FLOTILLA_WITHOUT_ADD_TYPED
