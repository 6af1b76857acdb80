// Judges the archive of a member that has just started after a power loss.
#pragma once

#include <filesystem>
#include <string>

#include "member.hpp"

namespace crash {

/// The journal must go on without a gap, no file may be missing or damaged, and a random entry must restore. Returns what is wrong.
std::string judge_journal(const CrashMember& member, const Truth& truth, const std::filesystem::path& archive,
                          const std::filesystem::path& scratch, std::uint64_t seed);

}  // namespace crash
