// The only part in which the builds of the member differ.
#include "commands.hpp"

const std::int64_t chaos::refused_amount = CHAOS_EDIT;
