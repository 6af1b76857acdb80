// Sessions: which calls were already applied, and with what result (docs/design.md, "Apply"; thesis 6.3).
//
// Class Sessions caches the rows of the reserved table, together with the changes of the running batch. If the batch
// aborts, the changed sessions are read from the rows again, because these never had the changes.
//
// Thread: apply.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/queue.hpp"
#include "commands/signatures.hpp"
#include "flotilla/error.hpp"
#include "raft/configuration.hpp"
#include "state/rows/rows.hpp"
#include "state/values/applied.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

/// The result of a call, as every member remembers it.
struct StoredResult {
  /// Larger results are not kept. A repeated call then fails with `already_applied`.
  static constexpr std::size_t bytes_max = std::size_t{64} << 10;

  std::uint64_t sequence = 0;
  std::uint16_t code = 0;  ///< 0: success; otherwise an Errc
  std::string bytes;       ///< the result, or the error's message if it is the same on all members

  /// `replicated_text`: whether an error's message is the same on all members. `whole`: bytes_max does not apply, as
  /// in 0.1.0.
  static StoredResult of(std::uint64_t sequence, const Result<Bytes>& result, bool replicated_text, bool whole = false);
  Result<Bytes> result() const;
};

struct Session {
  NodeId node_id;
  std::uint64_t incarnation = 0;
  std::uint64_t acknowledged_below = 1;
  Queue<StoredResult> results;  ///< in ascending order of sequence; none is below acknowledged_below
  // Number and size of the results. Calls that were refused with session_full do not count.
  std::size_t count = 0;
  std::size_t bytes = 0;

  const StoredResult* find(std::uint64_t sequence) const;
  const StoredResult& store(StoredResult result);
  void acknowledge(std::uint64_t below);
};

std::string encode(const Session& session);
std::optional<Session> decode_session_row(std::string_view bytes);
std::optional<RecordedSignature> decode_signature_row(std::string_view bytes);

/// One run of a member, from its start to its end.
struct Run {
  std::uint64_t incarnation = 0;
  std::uint64_t session = 0;

  friend bool operator==(const Run&, const Run&) = default;
};

/// What the log says about all members that ever registered a session or were removed, and about their commands.
struct Nodes {
  std::map<NodeId, Run> runs;                           ///< the newest run of each member
  std::set<NodeId> removed;                             ///< all members that were ever removed
  std::map<NodeId, std::vector<std::string>> commands;  ///< labels of the commands that each member has, sorted
  std::shared_ptr<const VersionsInUse> versions;        ///< see Applied
  std::map<NodeId, Shapes> shapes = {};                 ///< for the same members as `commands`
  std::shared_ptr<const Decided> decided = nullptr;     ///< see Applied
  std::shared_ptr<const RecordedSignatures> signatures = nullptr;  ///< see Sessions::signatures()
};

class Sessions {
 public:
  static constexpr std::size_t results_max = 16'384;
  static constexpr std::size_t result_bytes_max = std::size_t{4} << 20;
  /// Largest number of results and session_full refusals together. A session that exceeds it ends.
  static constexpr std::size_t answers_max = 65'536;

  /// Reads all rows. Returns false if one is malformed. `code` becomes LMDB's code. A session with a wrong checksum only
  /// clears `is_intact`, so that the database can still be repaired or salvaged.
  bool load(const Rows& rows, int& code, bool& is_intact);

  /// Registers a session. Returns an empty result, or proposal_dropped.
  Result<Bytes> open(const SessionPayload& payload);
  /// Ends the sessions of members of `before` that are not in `after`. These members can never register another one.
  void end_removed(const raft::Configuration& before, const raft::Configuration& after);
  Nodes nodes() const;
  /// nullptr if the member has never registered a session.
  const Shapes* shapes_of(NodeId member) const;
  /// The signatures of all programs that members have ever registered. Results and clients outlive their programs.
  const RecordedSignatures& signatures() const { return *signatures_; }
  /// Another pointer after each change of nodes(), even of one that is not committed.
  const std::shared_ptr<const void>& nodes_version() const noexcept { return nodes_version_; }
  /// Whether the running batch has changed nodes().
  bool nodes_changed() const noexcept { return !changed_nodes_.empty(); }

  /// Returns the answer to a command that must not run, for example because it was already applied; nullopt if it must
  /// run. Forgets the results that the caller acknowledges. Commands without a session always run.
  std::optional<Result<Bytes>> admit(const CommandPayload& command);
  /// Whether the session has room for a result of this size. There is always room for one that is not kept.
  bool fits(std::uint64_t session, std::size_t bytes, bool whole = false) const;
  /// Remembers the result of a command for which admit() returned nullopt. Requires: a success fits(). Returns
  /// what it has stored, which is valid until the next change; nullptr for a call without a session.
  const StoredResult* store(const CallId& call, const Result<Bytes>& result, bool replicated_text, bool whole = false);
  /// Stores again what store() has returned in an earlier run. Requires: admit() returned nullopt, and the session is not 0.
  const StoredResult* store(std::uint64_t session, StoredResult stored);
  /// Remembers that the command was refused because its session is full, and returns that error.
  Result<Bytes> refuse_full(const CallId& call);

  /// Writes the rows that the batch has changed. Returns LMDB's code.
  int write(const Rows& rows) const;
  /// Roughly how many bytes write() writes.
  std::size_t changed_bytes() const;
  /// To be called after the batch was committed.
  void committed() { changed_.clear(), changed_nodes_.clear(), new_signatures_.clear(); }
  /// To be called after the batch was aborted, with another transaction. Reads again what the batch has changed. The
  /// result and `code` are those of load().
  bool roll_back(const Rows& rows, int& code);

  /// nullptr if the session is not open.
  const Session* find(std::uint64_t session) const;

  std::size_t size() const noexcept { return sessions_.size(); }

 private:
  void end(std::uint64_t session);
  void record_signatures(const Shapes& shapes);
  void set_node(std::uint64_t id, std::optional<MemberRow> row);
  Session* find(std::uint64_t session);

  std::unordered_map<std::uint64_t, Session> sessions_;
  std::unordered_map<std::uint64_t, MemberRow> nodes_;
  std::shared_ptr<const void> nodes_version_ = std::make_shared<const bool>();
  std::shared_ptr<const RecordedSignatures> signatures_ = std::make_shared<const RecordedSignatures>();
  // Ids of changed rows. They are sorted, so that every member writes its rows in the same order.
  std::set<std::uint64_t> changed_;
  std::set<std::uint64_t> changed_nodes_;
  std::set<std::uint64_t> new_signatures_;
};

}  // namespace flotilla::state
