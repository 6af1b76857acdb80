#include "repair/recover.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/advice.hpp"
#include "convert/database.hpp"
#include "datadir/directory_lock.hpp"
#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "datadir/lock_holder.hpp"
#include "flotilla/detail/cause.hpp"
#include "journal/lineage.hpp"
#include "log/synced_position.hpp"
#include "raft/quorum.hpp"
#include "repair/fork.hpp"
#include "repair/salvage.hpp"
#include "state/access/suspension.hpp"
#include "state/store.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::repair {
namespace {

/// Whether a recovery of this directory was interrupted, and nothing else is wrong with it.
bool is_interrupted(const Examination& found) {
  return found.problems.size() == 1 && found.problems.front().part == "recovery";
}

/// Whether the member can start and vote, which damaged tables do not prevent. Requires: check_survivor() accepts it.
bool can_start(const Examination& found) {
  return found.is_fit() && !found.lacks_synced && !found.lacks_identity && !found.needs_salvage;
}

/// Whether the member may start beside the others. `configuration` is the newest one.
bool may_rejoin(const Examination& one, const std::vector<Examination>& survivors,
                const raft::Configuration& configuration) {
  // A copy from the time when its member was the only voter would not wait for the others.
  const bool leads_alone = one.configuration != configuration &&
                           !one.configuration.has_other_voters(one.identity->node_id) &&
                           one.configuration.is_voter(one.identity->node_id);
  const auto knows_more = [&](const Examination& other) { return lacks_start(one, other); };
  return can_start(one) && !leads_alone && std::ranges::none_of(survivors, knows_more);
}

bool needs_repair(const Examination& found) {
  return found.has_damaged_tables() || found.diverged;
}

bool is_usable(const Examination& found) {
  return found.sound() || is_interrupted(found);
}

/// Returns the term and the index of the last entry that a recovery or a replay can save.
std::pair<Term, Index> end_of(const Examination& found) {
  if (found.log_after_gap) return {found.log_after_gap->last_term, found.log_after_gap->last_index};
  if (is_usable(found) && found.last) return {found.last->term, found.last->index};
  const bool was_removed = found.log && !found.sound() && found.problems.front().error == Errc::removed;
  if (!lacks_database(found) && !was_removed) return {};
  return {found.log->last_term, found.log->last_index};
}

const Examination& newest_of(const std::vector<Examination>& survivors) {
  return *std::ranges::max_element(survivors, {},
                                   [](const Examination& one) { return std::pair(end_of(one), is_usable(one)); });
}

std::string advice_for_backup(Index needed, const std::vector<Examination>& survivors) {
  std::string text = fmt::format(
      ", with a backup of this cluster (not the one that it was restored from) that reaches entry {}", needed.value);
  const auto source = std::ranges::find_if(survivors, [&](const Examination& one) {
    return can_start(one) && !needs_repair(one) && one.last && one.last->index >= needed;
  });
  if (source == survivors.end()) return text;
  return fmt::format(
      "{}. If you have none, start the member of {}, and make one with `flotilla backup --local -c ADDRESS`", text,
      source->directory.string());
}

/// Says what to do with a member that has only its log. A replay of it must not replace newer data of another one.
std::string advice_without_database(const Examination& found, const std::vector<Examination>& survivors) {
  if (const Examination* const newest = &newest_of(survivors); newest != &found) {
    const bool reaches_back = lacks_database(*newest) && found.log->first_index < newest->log->first_index;
    return fmt::format(
        "The log of {} is at least as new, so leave this directory out{}", newest->directory.string(),
        reaches_back ? ". But keep it: its log begins earlier, so a replay from an old backup may need it" : "");
  }
  const bool is_complete = found.log->first_index == Index{1};
  return fmt::format(
      "Its log is intact{}. `flotilla replay {} NEW --include-uncertain{}` rebuilds the data from it{}. {}",
      survivors.size() > 1 ? ", and is the newest usable one" : "", found.directory.string(),
      is_complete ? "" : " --backup FILE",
      is_complete ? "" : advice_for_backup(found.log->first_index.previous(), survivors),
      survivors.size() > 1
          ? "If that is impossible, leave the damaged directory out. That loses the commands that only it has"
          : "If another member is left, name it too, because it may have newer data");
}

Result<void> check_survivor(const Examination& found, const std::vector<Examination>& survivors) {
  const bool has_others = survivors.size() > 1;
  const std::string directory = found.directory.string();
  if (found.live) {
    return fail(Errc::in_use, fmt::format("{} runs the member of {}; nothing was changed. Stop all members first",
                                          datadir::describe_holder(found.directory), directory));
  }
  if (!is_usable(found)) {
    const Error& error = found.problems.front().error;
    std::string text = fmt::format("{} cannot be used", directory);
    for (const auto& one : found.problems)
      text += fmt::format(". {}", detail::cause_of(one.error).before(detail::Cause::unusable_directory));
    if (lacks_database(found)) {
      text += ". " + advice_without_database(found, survivors);
    } else if (error == Errc::io_error) {
      text +=
          ". Its data may still be there. Fix its permissions, or copy it from the failing disk, for example with "
          "ddrescue";
      if (has_others) text += ". If that fails, leave it out. That loses the commands that only it has";
    } else if (has_others) {
      text += ". To recover without it, leave it out. That loses the commands that only it has";
    } else if (error == Errc::damaged && found.problems.front().part != "mixed") {
      text += ". Use another member, or a backup with `flotilla restore FILE DIR`";
    }
    if (error == Errc::removed && &newest_of(survivors) == &found) {
      text +=
          fmt::format(". {}, do not empty it: `flotilla replay {} NEW --include-uncertain` saves its data",
                      has_others ? "Because it has the newest readable log" : "If no newer copy is left", directory);
    }
    const auto is_right = [](const Examination& one) { return is_usable(one) && !needs_repair(one); };
    if (error == Errc::removed && has_others && std::ranges::none_of(survivors, is_right))
      text += ". Keep it until the cluster works, because none of the others is sound";
    if (error == Errc::rolled_back) {
      text += fmt::format(". If no better copy of the data is left, remove {}/rolled_back and repeat this", directory);
    }
    return fail(Error(error.code(), std::move(text)));
  }
  if (found.identity && (found.identity->cluster_id || found.lacks_identity) && found.last && found.last->index)
    return {};
  if (found.needs_salvage) {
    return fail(Errc::damaged, fmt::format("{0} has lost its log before its first checkpoint, so it cannot be "
                                           "recovered; nothing was changed. Keep it, "
                                           "because `mdb_dump -a {0}/state` may still show acknowledged data. {1}",
                                           directory,
                                           has_others ? "To recover without that data, leave it out"
                                                      : "Or use another member, or a backup"));
  }
  return fail(Errc::invalid_argument,
              fmt::format("{} holds no data of a cluster; nothing was changed. {}", directory,
                          has_others ? "Leave it out"
                                     : "Name the directory of another member, or use `flotilla restore FILE DIR`"));
}

/// Without a cluster id, only the ids of the members can tell.
bool are_of_one_cluster(const Examination& left, const Examination& right) {
  if (!left.lacks_identity && !right.lacks_identity) return left.identity->cluster_id == right.identity->cluster_id;
  return std::ranges::any_of(left.configuration.ids(), [&](NodeId id) { return right.configuration.contains(id); });
}

/// Whether the cluster can go on with these members.
bool is_majority(const std::vector<Examination>& survivors, const raft::Configuration& configuration) {
  const auto survived = [&](NodeId id) {
    return std::optional(std::any_of(survivors.begin(), survivors.end(), [&](const Examination& one) {
      return one.identity->node_id == id && may_rejoin(one, survivors, configuration);
    }));
  };
  // A real majority has all committed entries. An old copy does not, and a learner cannot make up for that.
  Index committed;
  Index stored;
  for (const Examination& one : survivors) {
    committed = std::max(committed, known_committed(one));
    if (can_start(one) && configuration.is_voter(one.identity->node_id)) stored = std::max(stored, one.last->index);
  }
  return stored >= committed && raft::quorum_vote(configuration, survived) == raft::VoteResult::won;
}

/// Refuses a choice among directories of different histories, because a higher term does not tell which one is right.
Result<void> check_one_history(const std::vector<Examination>& survivors, const Examination& newest) {
  const auto refuse = [&](const Examination& left, const Examination& right, std::string_view evidence) {
    std::vector<std::string> ends;
    for (const Examination& one : survivors) {
      const auto [term, last] = end_of(one);
      ends.push_back(fmt::format("{} ends in term {} at entry {}", one.directory.string(), term.value, last.value));
    }
    return fail(
        Errc::invalid_argument,
        fmt::format("{} and {} have different histories: {}. Usually, an old copy of a directory was started. Nothing "
                    "was changed. Each may have acknowledged commands that the other lacks, so keep both, and compare "
                    "them with `flotilla log`. Then choose the history that your clients used, even if its term is "
                    "lower. Repeat this with only one directory of that history: the one with the highest term, and "
                    "among equal terms the one with the highest entry. {}. Do not name the others again",
                    left.directory.string(), right.directory.string(), evidence, fmt::join(ends, ", ")));
  };
  for (const Examination& left : survivors) {
    for (const Examination& right : survivors) {
      if (const auto index = find_fork(left, right))
        return refuse(left, right, fmt::format("their committed entries differ at {}", index->value));
    }
  }
  for (const Examination& other : survivors) {
    if (const auto missing = find_missing(newest, other))
      return refuse(newest, other, fmt::format("only the second one has {}", *missing));
  }
  return {};
}

/// Whether wrong data would be repaired after a start. That needs a sound voter that can catch up from the log alone.
bool can_repair(const std::vector<Examination>& survivors, const Examination& longest) {
  const auto can_lead = [&](const Examination& one) {
    if (!can_start(one) || needs_repair(one) || !one.log || !longest.log) return false;
    // The sender needs the term of the last entry that both logs share, and only committed ones certainly match.
    const Index first = longest.log->first_index;
    return longest.configuration.is_voter(one.identity->node_id) &&
           (first == Index{1} || known_committed(one) >= first);
  };
  return std::none_of(survivors.begin(), survivors.end(), needs_repair) ||
         std::any_of(survivors.begin(), survivors.end(), can_lead);
}

auto rank_of(const Examination& found) {
  // The further a log reaches back, the more likely a replay can correct wrong data.
  const std::uint64_t length =
      needs_repair(found) && found.log ? found.log->last_index.next() - found.log->first_index : 0;
  return std::tuple(found.last->term, found.last->index, !found.diverged, !found.has_damaged_tables(),
                    !found.needs_salvage, length, !found.lacks_identity && !found.has_old_identity());
}

/// Says how a cluster that has not lost its majority continues.
std::string how_to_continue(const std::vector<Examination>& survivors, const raft::Configuration& configuration) {
  if (survivors.size() == 1)
    return "this member is the only voter of its cluster and needs no recovery, so nothing was changed. Start it. If "
           "it then stops with rolled_back, and no other member has the data, remove the files `node` and "
           "`rolled_back`, and repeat this";
  std::string unable;
  for (const Examination& one : survivors) {
    if (!may_rejoin(one, survivors, configuration)) unable += (unable.empty() ? "" : ", ") + one.directory.string();
  }
  const std::string fact =
      "these members are a majority of their cluster's voters, so they need no recovery, and nothing was changed";
  const std::string_view exception =
      "But if an old copy of a directory has ever run in this cluster, first copy all directories, because a start "
      "can overwrite commands that only one of them has";
  if (unable.empty()) return fmt::format("{}. Start them. {}", fact, exception);
  return fmt::format(
      "even without {0}, {1}. Move {0} away, then start all members. A member with an empty directory receives the "
      "data from the others. {2}",
      unable, fact, exception);
}

/// Makes sure that no member continues from an older log than the chosen one.
Result<void> mark_superseded(files::FileSystem& files, const Examination& other, const Examination& chosen) {
  const auto lock = datadir::DirectoryLock::take(other.directory, files);
  if (!lock) return fail(lock.error());
  return datadir::keep_rolled_back(
      files, other.directory,
      fmt::format("`flotilla recover` chose the member of {} to continue the cluster. Start this "
                  "member with an empty directory: it joins as a new one. Keep this directory until "
                  "the new cluster has several voters. If that recovery was interrupted, repeat it with the chosen "
                  "directory alone",
                  chosen.directory.string()));
}

/// Returns in_use if a member has run in the directory since it was examined.
Result<void> check_unchanged(files::FileSystem& files, const Examination& found) {
  const auto identity = datadir::read_identity(files, datadir::identity_path(found.directory));
  if (!identity) return found.lacks_identity ? Result<void>() : fail(identity.error());
  if (*identity == *found.identity) return {};
  return fail(Errc::in_use, fmt::format("a member has run in {} since it was examined; nothing was changed. Stop all "
                                        "members, then repeat this",
                                        found.directory.string()));
}

}  // namespace

Result<std::size_t> choose_survivor(const std::vector<Examination>& survivors) {
  // Logs can only be compared when all of them were read.
  for (const bool only_log : {false, true}) {
    for (const Examination& found : survivors) {
      if (lacks_database(found) != only_log) continue;
      if (auto checked = check_survivor(found, survivors); !checked) return fail(checked.error());
    }
  }
  std::map<NodeId, std::filesystem::path> named;
  for (const Examination& found : survivors) {
    if (const auto [before, first] = named.emplace(found.identity->node_id, found.directory);
        !first && !found.lacks_identity) {
      return fail(Errc::invalid_argument,
                  fmt::format("{} and {} are the same member; nothing was changed. Name each member once",
                              before->second.string(), found.directory.string()));
    }
    const auto is_foreign = [&](const Examination& other) { return !are_of_one_cluster(found, other); };
    const Examination* const foreign = std::find_if(survivors.data(), &found, is_foreign);
    if (foreign == &found) continue;
    return fail(Errc::invalid_argument,
                fmt::format("{} belongs to another cluster than {}; nothing was changed. Name the directories of one "
                            "cluster",
                            found.directory.string(), foreign->directory.string()));
  }
  const auto is_behind = [](const Examination& left, const Examination& right) {
    return rank_of(left) < rank_of(right);
  };
  const auto chosen = std::max_element(survivors.begin(), survivors.end(), is_behind);
  if (auto checked = check_one_history(survivors, *chosen); !checked) return fail(checked.error());
  for (const Examination& other : survivors) {
    const MemberInfo* const own = other.configuration.find(other.identity->node_id);
    if (own == nullptr || chosen->configuration.contains(own->id)) continue;
    const auto successor = std::ranges::find(chosen->configuration.members, own->address, &MemberInfo::address);
    if (successor == chosen->configuration.members.end() || named.contains(successor->id)) continue;
    return fail(
        Errc::invalid_argument,
        fmt::format("another directory has replaced {0} at {1}, for example while its disk was not mounted; nothing "
                    "was changed. That one has newer data, so name it instead. If it is lost, just leave {0} out",
                    other.directory.string(), own->address));
  }
  if (!is_interrupted(*chosen) && can_repair(survivors, *chosen) && is_majority(survivors, chosen->configuration)) {
    return fail(Errc::invalid_argument, how_to_continue(survivors, chosen->configuration));
  }
  return static_cast<std::size_t>(chosen - survivors.begin());
}

bool lacks_database(const Examination& found) {
  const auto is_of_database = [](const Examination::Problem& one) {
    return one.part != "log" && one.part != "mixed" && (one.error == Errc::damaged || one.error == Errc::not_found);
  };
  return !is_usable(found) && found.log && std::ranges::all_of(found.problems, is_of_database);
}

const Examination* better_for_replay(const std::vector<Examination>& survivors, const Examination& chosen) {
  const Examination& newest = *std::ranges::max_element(survivors, {}, end_of);
  return end_of(newest) > std::pair(chosen.last->term, chosen.last->index) ? &newest : nullptr;
}

bool may_have_more(const Examination& other, const Examination& chosen) {
  return other.last->term < chosen.last->term && other.last->index > known_committed(chosen);
}

Result<void> recover(const datadir::Surroundings& surroundings, const std::vector<Examination>& survivors,
                     std::size_t chosen) {
  files::FileSystem& files = surroundings.files;
  const Examination& found = survivors[chosen];
  const auto lock = datadir::DirectoryLock::take(found.directory, files);
  if (!lock) return fail(lock.error());
  if (auto unchanged = check_unchanged(files, found); !unchanged) return unchanged;
  // Marks the others first. Even if this is interrupted, no second member can then be recovered beside the chosen one.
  for (const Examination& other : survivors) {
    if (&other == &found) continue;
    if (const auto marked = mark_superseded(files, other, found); !marked) {
      return fail(Error(marked.error().code(),
                        fmt::format("{}. Nothing is lost. Fix the cause, and run `flotilla recover` again. Leave out "
                                    "the directories that it then refuses because {} was chosen",
                                    marked.error().message(), found.directory.string()),
                        marked.error()));
    }
  }
  constexpr std::string_view advice =
      "The interruption has lost nothing. Run `flotilla recover` again, with this directory alone";
  if (auto begun = datadir::begin_change(files, found.directory, "recover", advice); !begun) {
    return fail(Error(begun.error().code(),
                      fmt::format("{}. Nothing is lost. Fix the cause, and run `flotilla recover` again, with {} alone",
                                  begun.error().message(), found.directory.string()),
                      begun.error()));
  }
  if (auto kept = datadir::write_former_members(files, found.directory, found.configuration, found.identity->node_id);
      !kept) {
    return kept;
  }
  // Only now, because with this file a log that may be incomplete could otherwise vote in the old cluster.
  if (found.lacks_synced) {
    if (auto made = log::create_synced_position(files, datadir::log_path(found.directory), {}); !made) return made;
  }
  if (found.needs_salvage) {
    if (auto replaced = replace_log(files, found); !replaced) return replaced;
  }
  const std::filesystem::path database = datadir::state_path(found.directory);
  if (found.has_damaged_tables()) {
    const auto converted = convert::convert_database(files, {.data_dir = found.directory, .accepts_damage = true});
    if (!converted) return fail(converted.error());
    const auto accepted = state::Store::accept_damage(database, found.content->damaged_tables, files);
    if (!accepted) return accepted;
  }
  if (found.diverged) {
    if (auto removed = files.remove(state::divergence_marker(database)); !removed) return removed;
    if (auto synced = files.sync_directory(database); !synced) return synced;
  }
  datadir::Identity identity = *found.identity;
  // The recovery commits the whole log. If that removes this member, its id can never be used again.
  if (!found.lacks_identity && (found.has_old_identity() || !found.configuration.contains(identity.node_id))) {
    identity.node_id = NodeId{surroundings.random | 1};
    if (auto renamed = datadir::write_identity(files, datadir::identity_path(found.directory), identity); !renamed)
      return renamed;
  }
  const journal::Fork fork{journal::Fork::Kind::recover, identity.cluster_id, found.last->index, found.last->time};
  if (auto recorded = journal::record_fork(files, found.directory, fork); !recorded) return recorded;
  if (auto made = datadir::make_only_voter(surroundings, found.directory, identity, found.last->time,
                                           state::after_recovery_command);
      !made)
    return made;
  const std::string decision = fmt::format(
      "`flotilla recover` made this member the only voter of a new cluster, after entry {} (term {}) of cluster {}\n",
      found.last->index.value, found.last->term.value, found.identity->cluster_id.text());
  if (auto kept = datadir::write_recovered(files, found.directory, decision); !kept) return kept;
  // The operator may have just moved the directory to this machine.
  if (auto synced = datadir::sync_inherited_files(files, found.directory); !synced) return synced;
  if (auto synced = files.sync_directory(database); !synced) return synced;
  if (auto synced = datadir::make_durably(files, found.directory); !synced) return synced;
  return datadir::end_change(files, found.directory, "recover");
}

}  // namespace flotilla::repair
