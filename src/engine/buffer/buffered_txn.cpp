#include "engine/buffer/buffered_txn.hpp"

#include <algorithm>
#include <new>
#include <utility>

#include "base/codec.hpp"
#include "engine/buffer/empty_ranges.hpp"

namespace flotilla::state::buffer {

// An operator who has not asked for a buffer needs no warning that it is unused.
BufferedTxn::BufferedTxn(WriteBuffer& buffer, DirectTxn& direct)
    : buffer_(buffer),
      direct_(direct),
      bypass_(buffer.backing().log_sink, buffer.limits().automatic ? LogLevel::debug : LogLevel::warning) {
  if (const auto& automatic = buffer.limits().automatic) policy_.emplace(automatic->unit_bytes);
}

BufferedTxn::~BufferedTxn() {
  if (reader_ != nullptr) mdb_txn_abort(reader_);
}

/// The view is empty if WriteBuffer::prepare() could not create a layer. That is reported to the operator.
bool BufferedTxn::lacks_layer(const View& view) {
  if (view.empty()) bypass_.report(Bypass::Reason::readers);
  return view.empty();
}

/// Lets the policy decide. A buffer that is no longer wanted still takes batches until it is nearly empty.
bool BufferedTxn::is_off(std::uint64_t time) {
  constexpr std::uint64_t second = 1'000'000;
  if (!policy_) return false;
  if (policy_->begin_batch(time)) {
    bool is_wanted = policy_->decide(buffer_.take_merged_steps(), buffer_.backing().page_searches.time());
    if (is_wanted && (mode_ != Mode::on || time - resized_at_ >= second)) {
      resized_at_ = time;
      is_wanted = buffer_.resize();
      if (!is_wanted) policy_->wait_for_room();
    }
    if (is_wanted || mode_ == Mode::on) mode_ = is_wanted ? Mode::on : Mode::retiring;
  }
  if (mode_ == Mode::retiring && buffer_.retire()) mode_ = Mode::off;
  return mode_ == Mode::off;
}

int BufferedTxn::begin(std::uint64_t time, bool is_ahead) {
  View& view = pairs_.view();
  // A pending batch that bypasses the buffer is written twice, so it always tries the buffer first.
  const bool is_bypassed = !is_ahead && (is_off(time) || bypass_.bypasses_next_batch());
  if (const int code = is_bypassed ? 0 : buffer_.prepare(view, is_ahead); code != 0) return noted(code);
  if (is_bypassed || lacks_layer(view) || !begin_reading()) {
    const int code = buffer_.drain();
    return code != 0 ? noted(code) : direct_.begin();
  }
  view.see_pending();
  view.is_of_batch = true;
  ++view.parts[View::active].commit;  // the batch sees its own writes
  layer_ = view.parts[View::active].layer.get();
  pairs_.record_suggested_ranges();
  return 0;
}

bool BufferedTxn::begin_reading() noexcept {
  const Backing& backing = buffer_.backing();
  if ((reader_ == nullptr ? lmdb::begin_reader(backing.env, &reader_) : mdb_txn_renew(reader_)) != 0) return false;
  if (std::exchange(reader_id_, mdb_txn_id(reader_)) != mdb_txn_id(reader_))
    pairs_.stored().begin(reader_, backing.map);
  return true;
}

void BufferedTxn::end() noexcept {
  queue_.clear();
  undo_after(0);
  direct_.end();
  if (reader_ != nullptr) mdb_txn_reset(reader_);
  pairs_.view() = {};
  layer_ = nullptr;
  observer_ = nullptr;
  command_begin_.reset();
  must_wait_ = false;
}

int BufferedTxn::get(MDB_dbi dbi, std::string_view key, std::string_view& value) {
  if (!is_buffered()) return direct_.get(dbi, key, value);
  if (key.size() > key_bytes_max || pairs_.stored().kind(dbi) != TableKind::plain) return pairs_.get(dbi, key, value);
  const LookupKey lookup(dbi, {key, {}});
  if (const int code = queue_.may_have(lookup) ? apply_queued_puts() : 0; code != 0) return code;
  // A key above all buffered keys is in no layer. Ascending keys thus avoid the cache misses of the hash tables.
  const int code =
      pairs_.view().ends_before(lookup) ? pairs_.stored().get(dbi, key, value) : pairs_.find(lookup, value);
  last_get_.lookup = lookup;
  last_get_.lookup.sort_key.first = {last_get_.key.data(), key.copy(last_get_.key.data(), key.size())};
  last_get_.value = code == 0 ? std::optional(value) : std::nullopt;
  if (code != 0 && code != MDB_NOTFOUND) last_get_.lookup = {};
  return code;
}

int BufferedTxn::count(MDB_dbi dbi, std::uint64_t& pairs) {
  if (!is_buffered()) return direct_.count(dbi, pairs);
  if (const int code = apply_puts_to(dbi); code != 0) return code;
  const int code = pairs_.count(dbi, pairs);
  pairs += added_pairs_[dbi];
  return code;
}

int BufferedTxn::open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) {
  if (const int code = apply_puts_to(dbi); code != 0) return code;
  return is_buffered() ? pairs_.open_cursor(dbi, cursor) : direct_.open_cursor(dbi, cursor);
}

bool BufferedTxn::make_room(std::size_t writes, std::size_t bytes) noexcept {
  writes += queue_.puts().size();
  bytes += queue_.bytes();
  try {
    if (written_.size() + writes > written_.capacity()) written_.reserve(2 * written_.size() + writes);
  } catch (const std::bad_alloc&) {
    return false;
  }
  return layer_->has_room(writes, bytes);
}

void BufferedTxn::add_version(const LookupKey& lookup, const PairWrite& write, std::optional<std::string_view> old) {
  const std::string_view value = lookup.sort_key.second.empty() ? write.value.value_or("") : "";
  const int added = write.removes ? -1 : old ? 0 : 1;
  written_.push_back({layer_->write(lookup, write.removes, value, write.suffix), lookup.table, added});
  added_pairs_[lookup.table] += added;
  if (added > 0) layer_->empty_ranges().on_insert(lookup.table, lookup.sort_key);
  if (added != 0 || value.size() + write.suffix.size() != old->size()) layer_->count_growing();
  last_get_.lookup.table = 0;
}

int BufferedTxn::write_pair(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer) {
  const std::string_view value = write.value.value_or("");
  const std::size_t bytes = write.key.size() + value.size() + write.suffix.size();
  if (!make_room(1, bytes)) return no_room;
  const bool was_read = last_get_.lookup.table == dbi && compare_keys(last_get_.lookup.sort_key.first, write.key) == 0;
  const LookupKey lookup = was_read ? last_get_.lookup : LookupKey(dbi, sort_key_of(kind, {write.key, value}));
  const bool is_put_of_command = observer != nullptr && kind == TableKind::plain && !write.removes;
  // A put is queued, unless the last get() has already found the value that it replaces.
  if (is_put_of_command && !(was_read && last_get_.value) && bytes <= PutQueue::pair_bytes_max)
    return queue_put(lookup, value, write.suffix);
  // undo() needs the writes of earlier commands before those of this one.
  if (const int code = command_begin_ && queue_.earlier() > 0 ? apply_queued_puts() : apply_puts_to(dbi); code != 0)
    return code;
  std::optional<std::string_view> old = last_get_.value;
  if (const int code = was_read ? 0 : find(lookup, old); code != 0) return code;
  if (!old && write.removes) return MDB_NOTFOUND;
  if (old && observer != nullptr) observer->replaces(dbi, write.key, *old);
  if (!old || write.removes || kind == TableKind::plain) add_version(lookup, write, old);
  return 0;
}

int BufferedTxn::queue_put(const LookupKey& lookup, std::string_view value, std::string_view suffix) {
  for (const View::Part& part : pairs_.view().parts) {
    if (part.layer) part.layer->prefetch_slot(lookup);
  }
  queue_.add(lookup, value, suffix);
  last_get_.lookup.table = 0;
  return queue_.is_full() ? apply_queued_puts() : 0;
}

void BufferedTxn::search_ahead(std::span<const PutQueue::Put> puts, std::span<Search> stored) {
  for (const PutQueue::Put& put : puts) {
    for (const View::Part& part : pairs_.view().parts) {
      if (part.layer) part.layer->prefetch_node(put.lookup);
    }
  }
  std::array<KeyOrder::PrefetchPath, searches_max> paths{};
  for (std::size_t i = 0; i < puts.size(); ++i) {
    const LookupKey& lookup = puts[i].lookup;
    if (const Node* const node = layer_->find(lookup)) {
      layer_->prefetch_version(*node);
      continue;
    }
    paths[i] = layer_->order(lookup.table).path_to(lookup.sort_key);
    if (pairs_.view().find(lookup) == nullptr)
      stored[i] = {pairs_.stored().tree_of(lookup.table), lookup.sort_key.first, {}};
  }
  search_together(stored);
  KeyOrder::prefetch_paths(layer_->arena(), paths);
}

/// Looks up the old values of all queued puts together, reports them to the observer, and writes the puts to the layer.
int BufferedTxn::apply_queued_puts() {
  const std::span<const PutQueue::Put> puts = queue_.puts();
  const std::size_t earlier = queue_.earlier();
  queue_.clear();
  if (puts.empty()) return 0;
  std::array<Search, searches_max> stored;
  if (puts.size() > 2) search_ahead(puts, stored);
  for (std::size_t i = 0; i < puts.size(); ++i) {
    const auto& [lookup, value] = puts[i];
    const std::string_view key = lookup.sort_key.first;
    std::optional<std::string_view> old = stored[i].found.value;
    if (!stored[i].found.is_certain || layer_->find(lookup) != nullptr) {  // an earlier put may have had the same key
      if (const int code = find(lookup, old); code != 0) return code;
    }
    if (old)
      i < earlier ? observer_->replaced_earlier(lookup.table, key, *old) : observer_->replaces(lookup.table, key, *old);
    add_version(lookup, {false, key, value}, old);
    if (i < earlier && command_begin_) ++*command_begin_;
  }
  return 0;
}

int BufferedTxn::find(const LookupKey& lookup, std::optional<std::string_view>& value) {
  const int code = pairs_.find(lookup, value.emplace());
  if (code != 0) value.reset();
  return code == MDB_NOTFOUND ? 0 : code;
}

int BufferedTxn::remove_pairs(MDB_dbi dbi, TableKind kind, std::string_view key, WriteObserver* observer) {
  std::vector<SortKey> sort_keys;
  std::size_t bytes = 0;
  int code = 0;
  try {
    code = each(dbi, key, [&](const KeyValue& pair) {
      if (!key.empty() && pair.first != key) return false;
      const SortKey& sort_key = sort_keys.emplace_back(sort_key_of(kind, pair));
      bytes += sort_key.first.size() + sort_key.second.size();
      return layer_->has_room(sort_keys.size(), bytes);
    });
  } catch (const std::bad_alloc&) {
    return no_room;
  }
  if (code != 0) return code;
  if (sort_keys.empty()) return key.empty() ? 0 : MDB_NOTFOUND;
  if (!make_room(sort_keys.size(), bytes)) return no_room;
  for (const SortKey& sort_key : sort_keys) {
    if (code == 0) code = write_pair(dbi, kind, PairWrite::of(kind, true, sort_key), observer);
  }
  return code == MDB_NOTFOUND ? MDB_CORRUPTED : code;
}

int BufferedTxn::write(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer) {
  if (policy_) policy_->wrote(dbi, write.key, write.value.value_or("").size());
  if (is_buffered()) {
    const bool is_one = kind == TableKind::plain || write.value;
    const int code = is_one ? write_pair(dbi, kind, write, observer) : remove_pairs(dbi, kind, write.key, observer);
    if (code != no_room) return code;
    buffer_.outgrew(*layer_);
  }
  const int code = fall_back_to_lmdb();
  return code != 0 ? code : direct_.write(dbi, kind, write, observer);
}

int BufferedTxn::clear(MDB_dbi dbi, TableKind kind) {
  if (std::uint64_t pairs = 0; is_buffered() && count(dbi, pairs) == 0 && pairs <= cleared_pairs_max) {
    if (const int code = remove_pairs(dbi, kind, {}, nullptr); code != no_room) return code;
  }
  const int code = fall_back_to_lmdb();
  return code != 0 ? code : direct_.clear(dbi, kind);
}

int BufferedTxn::in_lmdb(MDB_txn*& txn) {
  const int code = fall_back_to_lmdb();
  return code != 0 ? code : direct_.in_lmdb(txn);
}

/// The layers and the read transaction are kept until end(), because the running command may hold views of them.
int BufferedTxn::fall_back_to_lmdb() {
  if (!is_buffered()) return 0;
  if (pairs_.view().has_pending()) return noted(WriteBuffer::needs_confirmation);
  bypass_.batch_fell_back();
  int code = apply_queued_puts();
  if (code == 0) code = buffer_.drain();
  if (code == 0) code = direct_.begin();
  if (code != 0) return code;
  const Arena& arena = std::exchange(layer_, nullptr)->arena();
  for (std::size_t i = 0; code == 0; ++i) {
    if (command_begin_ == i) direct_.begin_command(*observer_);
    if (i == written_.size()) break;
    const Node& node = *written_[i].change.node;
    const Version& version = *arena.at<Version>(written_[i].change.after);
    if (node.table >= handles_max) continue;  // the size of a table, which LMDB counts itself
    code = direct_.repeat(node.table, node.kind(), PairWrite::of(node.kind(), version.is_removed, node.pair(version)),
                          observer_);
  }
  return code == MDB_NOTFOUND ? MDB_CORRUPTED : code;
}

void BufferedTxn::begin_command(CommandObserver& observer) noexcept {
  observer_ = &observer;
  command_begin_ = written_.size();
  queue_.begin_command();
  if (!is_buffered()) direct_.begin_command(observer);
}

void BufferedTxn::keep() noexcept {
  command_begin_.reset();
  direct_.keep();
}

bool BufferedTxn::undo() {
  if (!is_buffered()) return direct_.undo();
  queue_.undo_command();
  undo_after(command_begin_.value());
  command_begin_.reset();
  return true;
}

void BufferedTxn::undo_after(std::size_t kept) noexcept {
  last_get_.lookup = {};
  for (; written_.size() > kept; written_.pop_back()) {
    const auto& [change, dbi, added] = written_.back();
    change.undo();
    if (added < 0 && change.node->table == dbi)
      pairs_.view().newest().layer->empty_ranges().on_insert(dbi, change.node->sort_key());
    added_pairs_[dbi] -= added;
  }
}

/// Writes the new size of each table that the batch has grown or shrunk to the layer, where readers find it.
int BufferedTxn::write_counts() {
  for (std::size_t i = 0, end = written_.size(); i < end; ++i) {
    const MDB_dbi dbi = written_[i].dbi;
    if (added_pairs_[dbi] == 0) continue;
    std::uint64_t pairs = 0;
    if (const int code = count(dbi, pairs); code != 0) return code;
    std::array<char, sizeof pairs> value{};
    put_fixed(value.data(), pairs);
    const LookupKey lookup = LookupKey::count_of(dbi);
    if (!make_room(1, lookup.sort_key.first.size() + value.size())) return no_room;
    written_.push_back({layer_->write(lookup, false, {value.data(), value.size()}), dbi,
                        -static_cast<int>(std::exchange(added_pairs_[dbi], 0))});
  }
  return 0;
}

Result<bool> BufferedTxn::commit(unsigned refusals) {
  FLOTILLA_ASSERT(queue_.puts().empty());
  int code = is_buffered() ? write_counts() : no_room;
  if (code == 0 && buffer_.commit(pairs_.view())) {
    layer_->publish(layer_->committed());
    written_.clear();
    bypass_.batch_fitted();
    return true;
  }
  const bool lacks_space = code == 0;
  if (lacks_space || code == no_room) code = fall_back_to_lmdb();
  if (lacks_space) bypass_.report(Bypass::Reason::space);
  if (code != 0) return fail(lmdb::error_of(code, "commit"));
  return direct_.commit(refusals);
}

bool BufferedTxn::hold(PendingWrites& pending) {
  FLOTILLA_ASSERT(queue_.puts().empty() && pending.written.empty());
  if (!is_buffered() || write_counts() != 0 || !buffer_.commit(pairs_.view())) return false;
  pending.layer = pairs_.view().parts[View::active].layer;
  pending.commit = layer_->committed();
  pending.written.swap(written_);
  return true;
}

void BufferedTxn::drop(PendingWrites& pending) {
  FLOTILLA_ASSERT(layer_ == nullptr && pending.layer->has_pending() && pending.commit == pending.layer->committed());
  View view;
  buffer_.refresh(view);
  for (; !pending.written.empty(); pending.written.pop_back()) {
    const auto& [change, dbi, added] = pending.written.back();
    change.undo();
    if (added >= 0 || change.node->table != dbi) continue;
    // The pair is back, and a later batch may have found its place empty in the next layer too.
    for (const View::Part& part : view.parts) {
      if (part.layer) part.layer->empty_ranges().on_insert(dbi, change.node->sort_key());
    }
  }
  std::exchange(pending.layer, nullptr)->uncommit();
  buffer_.free_stored_layer();
}

int BufferedTxn::restart() {
  queue_.clear();
  undo_after(0);
  return is_buffered() ? 0 : direct_.restart();
}

}  // namespace flotilla::state::buffer
