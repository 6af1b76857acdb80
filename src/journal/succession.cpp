#include "journal/succession.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "base/crc32c.hpp"
#include "journal/archive.hpp"

namespace flotilla::journal {
namespace {

/// Returns the chain from which `chain` goes on. A changed replay that the majority has rejected is no longer in the
/// lineage, and the chain that began with it has ended nothing.
const Chain* predecessor_of(const Chain& chain, const std::vector<const Chain*>& earlier) {
  const auto found = std::find_if(earlier.rbegin(), earlier.rend(), [&](const Chain* one) {
    return one->lineage.empty() || one->lineage.back().kind != Fork::Kind::changed_replay || !one->wrong_after ||
           std::ranges::count(chain.lineage, one->lineage.back()) > 0;
  });
  return found == earlier.rend() ? nullptr : *found;
}

/// Returns the last entry that `other` may share with `chain`, which began with `fork`.
Index shared_end(const Chain& other, const Chain& chain, const Fork& fork) {
  Index shared = fork.index;
  for (const Fork& one : other.lineage) {
    if (one.kind == Fork::Kind::old_copy && std::ranges::count(chain.lineage, one) == 0)
      shared = std::min(shared, one.index);
  }
  return shared;
}

/// Ends all earlier chains. Those that `previous` has ended may be gone here, but still exist in a copy of the archive.
Succession end_chains(const std::vector<const Chain*>& earlier, const Chain& previous, const Chain& chain,
                      const Fork& fork, Index log_end) {
  Succession succession = previous.succession.value_or(Succession());
  for (const Chain* const other : earlier) {
    std::erase_if(succession, [&](const OtherChain& one) { return one.folder == other->folder(); });
    succession.push_back({OtherChain::Kind::ended, std::string(other->folder()), shared_end(*other, chain, fork),
                          other->volumes.back().last, log_end, fork.time});
  }
  return succession;
}

/// Release 1.2 recorded a fork only in the lineage, and 1.1 not at all. Neither recorded where the ended chains stopped.
/// An entry that is later than an old copy's fork may therefore come from a second writer, and is taken for a conflict.
Succession infer_succession(const std::vector<const Chain*>& earlier, const Chain& chain) {
  const Chain* const previous = predecessor_of(chain, earlier);
  if (previous == nullptr) return {};
  const ArchiveFile& first = chain.volumes.front();
  std::optional<Fork> fork = chain.fork_from(*previous);
  const bool is_old_copy = fork && fork->kind == Fork::Kind::old_copy;
  if (!fork && chain.begin < previous->usable_end().last)
    fork = Fork{Fork::Kind::old_copy, chain.cluster, chain.begin, first.time - 1};
  if (!fork) return previous->succession.value_or(Succession());
  Succession succession = end_chains(earlier, *previous, chain, *fork, std::max(fork->index, first.last));
  for (const Chain* const other : earlier) {
    OtherChain& ended = *std::ranges::find(succession, other->folder(), &OtherChain::folder);
    ended.kind = OtherChain::Kind::inferred;
    if (is_old_copy && other->volumes.back().time > std::max(fork->time, first.time)) ended.last = ended.shared;
  }
  return succession;
}

}  // namespace

bool OtherChain::conflicts_with(const Chain& chain) const {
  return !chain.volumes.empty() && chain.volumes.back().last > (kind == Kind::rival ? shared : last);
}

std::string succession_text(const Succession& succession) {
  std::string text = "flotilla succession 1\n";
  for (const OtherChain& other : succession) {
    text += fmt::format("{} {} {} {} {} {}\n", other.kind == OtherChain::Kind::rival ? "rival" : "ended", other.folder,
                        other.shared.value, other.last.value, other.log_end.value, other.time);
  }
  return fmt::format("{}{:08x}\n", text, crc32c(text));
}

std::optional<Succession> parse_succession(std::string_view text) {
  std::istringstream words(std::string(text.substr(text.find('\n') + 1)));
  Succession succession;
  std::string kind;
  for (OtherChain other;
       words >> kind >> other.folder >> other.shared.value >> other.last.value >> other.log_end.value >> other.time;
       succession.push_back(other))
    other.kind = kind == "rival" ? OtherChain::Kind::rival : OtherChain::Kind::ended;
  // Formatting the result again checks the first line, the syntax and the checksum at once.
  return succession_text(succession) == text ? std::optional(std::move(succession)) : std::nullopt;
}

Succession next_succession(const std::vector<const Chain*>& earlier, const Chain& chain, Index log_end) {
  const Chain* const previous = predecessor_of(chain, earlier);
  if (previous == nullptr) return {};
  const std::optional<Fork> fork = chain.fork_from(*previous);
  if (!fork) return previous->succession.value_or(Succession());
  // Only the operator ends a conflict. Otherwise, the writer that happens to restart last would win it.
  if (!find_conflicts(earlier).empty()) return {{OtherChain::Kind::rival, std::string(previous->folder())}};
  return end_chains(earlier, *previous, chain, *fork, log_end);
}

void infer_successions(std::vector<Chain>& chains) {
  std::vector<const Chain*> earlier;
  for (Chain& chain : chains) {
    if (chain.is_fetched || chain.volumes.empty()) continue;
    if (!earlier.empty() && earlier.back()->member != chain.member) earlier.clear();
    if (!chain.succession) chain.succession = infer_succession(earlier, chain);
    earlier.push_back(&chain);
  }
}

std::vector<std::string> find_conflicts(const std::vector<const Chain*>& chains) {
  std::vector<std::string> conflicts;
  for (const Chain* const named : chains) {
    for (const Chain* const naming : chains) {
      const OtherChain* const other = naming->says_of(*named);
      if (other == nullptr || !other->conflicts_with(*named)) continue;
      const Index valid = other->kind == OtherChain::Kind::rival ? other->shared : other->last;
      conflicts.push_back(valid ? fmt::format("{} after entry {}", named->path, valid.value) : named->path);
      break;
    }
  }
  return conflicts;
}

}  // namespace flotilla::journal
