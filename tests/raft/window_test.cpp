// Which entries stay in memory while the applier is behind.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "raft/core.hpp"
#include "support/led_core.hpp"

namespace flotilla::raft::window_test {

constexpr std::size_t entry_bytes = 100;

/// A sole voter that has room for ten entries, of which four are in the window. It keeps its log in `disk`.
struct Behind {
  Behind() { test::lead(core); }

  Index append(EntryType type = EntryType::command) {
    const SharedBytes payload(std::string(entry_bytes - record_header_bytes, 'x'));
    const Index index = core.propose(type, payload, 0).value().index;
    disk.push_back(core.unapplied_at(index));
    test::write_all(core);
    return index;
  }
  std::size_t in_memory() const { return core.unapplied(EntryType::command).size(); }
  void load() {
    while (const auto wanted = core.backlog_wanted())
      core.backlog_loaded({disk.at(wanted->first_index - disk.front().index)});
  }

  Core core = test::core_of(test::voters(1), {.tail_bytes_max = 10 * entry_bytes, .window_bytes_max = 4 * entry_bytes});
  std::vector<Entry> disk;
};

TEST_CASE("a long backlog stays on the disk, and comes back in its order") {
  Behind member;
  Core& core = member.core;
  core.applied(core.last_index());
  for (int i = 0; i < 100; ++i) member.append();
  CHECK(member.in_memory() == 10);
  CHECK(core.window_end() == core.applied_index() + 4);
  CHECK(core.find_unapplied(core.applied_index() + 5) == nullptr);
  CHECK(core.bytes_after(core.applied_index()) == 100 * entry_bytes);
  for (const Entry& entry : member.disk) {
    member.load();
    REQUIRE(core.window_end() >= entry.index);
    CHECK(core.unapplied_at(entry.index) == entry);
    CHECK(member.in_memory() <= 10);
    core.applied(entry.index);
  }
  CHECK_FALSE(core.backlog_wanted());
  CHECK(core.broken() == nullptr);
}

TEST_CASE("decisions and sessions of the backlog stay known until they are applied") {
  Behind member;
  Core& core = member.core;
  core.applied(core.last_index());
  for (int i = 0; i < 20; ++i) member.append();
  const Index session = member.append(EntryType::session);
  for (int i = 0; i < 20; ++i) member.append();
  CHECK(core.find_unapplied(session) == nullptr);
  REQUIRE(core.unapplied(EntryType::session).size() == 1);
  CHECK(core.unapplied(EntryType::session).front().index == session);
  core.applied(session);  // as after a snapshot
  CHECK(core.unapplied(EntryType::session).empty());
  CHECK(core.backlog_wanted().value().first_index == session.next());
  CHECK(core.bytes_after(session) == 20 * entry_bytes);
}

TEST_CASE("a late read of the log is ignored") {
  Behind member;
  Core& core = member.core;
  core.applied(core.last_index());
  for (int i = 0; i < 40; ++i) member.append();
  core.applied(member.disk[19].index);
  core.backlog_loaded({member.disk[4], member.disk[5]});
  CHECK(core.window_end() == core.applied_index());
  core.backlog_loaded({member.disk[19], member.disk[20]});
  CHECK(core.window_end() == member.disk[20].index);
}

}  // namespace flotilla::raft::window_test
