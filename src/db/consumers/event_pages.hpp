// Makes the answer to a consumer's read from the records of the journal. net/PROTOCOL.md#consumers
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/model/consumers.hpp"
#include "journal/volume.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::db {

/// The last entry that a consumer has read. The digest reveals a position that comes from another branch.
struct EventPosition {
  Index index;
  std::optional<std::uint64_t> digest = {};  ///< the positions of release 1.1 have none

  friend bool operator==(const EventPosition&, const EventPosition&) = default;
};

/// Parses an EventPage::position, which must be of this cluster. Errors: invalid_argument, wrong_cluster.
Result<EventPosition> parse_position(std::string_view position, const ClusterId& cluster);
std::string position_text(const ClusterId& cluster, const EventPosition& position);

class EventPageWriter {
 public:
  /// Requires: the names in `interest` are sorted.
  EventPageWriter(model::Interest interest, Index position, std::uint64_t events_max);

  /// Adds the events of the entries after position() up to `through`. It stops after the entry that fills the page.
  void add(const journal::Volume& volume, Index through);
  Index position() const { return position_; }
  bool empty() const { return events_ == 0; }
  bool is_full() const;
  Bytes finish(const ClusterId& cluster, bool is_last, std::optional<std::uint64_t> digest = {});

 private:
  /// `before` is the schema before the entry, which may have removed an index.
  bool wants(const state::EffectOp& op, const state::StoredSchema& before) const;
  void add_event(Index index, const state::EffectRecord& record, std::uint32_t number, const state::EffectOp& op);

  const model::Interest interest_;
  Index position_;
  const std::uint64_t events_max_;
  std::uint64_t events_ = 0;
  state::StoredSchema schema_;
  /// The schema rows that the page already has, with the numbers by which its events refer to them.
  std::map<std::shared_ptr<const state::KnownTable>, std::uint32_t> sent_tables_;
  Bytes bytes_;
};

}  // namespace flotilla::db
