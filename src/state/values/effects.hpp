// The effects of a log entry, recorded so that they can be replayed without its command. journal/FORMAT.md#records
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/digest_at.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"

namespace flotilla::state {

class StoredSchema;

/// One operation of a record, such as a put. Its views point into the record.
struct EffectOp {
  /// The first seven have the numbers of Write::Operation.
  enum class Kind : std::uint8_t {
    put = 1,
    remove,
    remove_pair,
    clear,
    notify,
    schedule,
    cancel,
    select,  ///< names the table or the topic of the operations that follow
    create,
    schema,
    end_timer,
    request,
    version,
    configuration,
    session,
    client_call,  ///< see ClientSessions
  };
  Kind kind = Kind::put;
  std::string_view key;
  std::string_view value;
  // These come from the record's most recent `select`:
  std::string_view table;
  TableKind table_kind = TableKind::plain;
};

/// The effects of one entry.
struct EffectRecord {
  Term term;
  std::uint64_t time = 0;
  std::uint64_t digest = 0;
  std::uint16_t code = 0;  ///< see Effect
  bool is_converted = false;
  std::string_view ops = {};  ///< the encoded operations, which take_op() reads
};

/// These functions parse the front of `bytes`, and remove what they have read. At the end, or if the bytes are
/// malformed, they return false and remove nothing. Pass the same `op` for a whole record, because it carries the
/// selected table.
bool take_record(std::string_view& bytes, EffectRecord& record);
bool take_op(std::string_view& bytes, EffectOp& op);

/// Collects the records of a batch. It never throws, because a command could catch the exception and go on with an
/// incomplete record. If memory runs out, records() says so instead. Thread: apply.
class EffectRecorder {
 public:
  void clear() noexcept;
  void begin_entry() noexcept;
  void add(EffectOp::Kind kind, std::string_view key, std::string_view value = {}) noexcept;
  /// Adds the operations of another record as they are.
  void add_all(std::string_view ops) noexcept;
  void select(std::string_view table, TableKind kind) noexcept;
  std::size_t size() const noexcept { return size_; }
  /// Removes the operations that were added since size() returned this value.
  void truncate(std::size_t size) noexcept;
  void end_entry(const EffectRecord& head) noexcept;
  /// Returns nullopt if the records did not fit into memory, or one of them is too long for the format.
  std::optional<std::string_view> records() const noexcept;

 private:
  void grow(std::size_t bytes) noexcept;
  char* extend(std::size_t bytes) noexcept;

  struct Free {
    void operator()(char* memory) const noexcept { std::free(memory); }
  };

  std::unique_ptr<char, Free> memory_;
  std::size_t capacity_ = 0;
  std::size_t size_ = 0;
  std::size_t entry_at_ = 0;  ///< the offset of the current entry's record
  /// The offset of the name in the entry's last `select`; 0 if there is none.
  std::size_t selected_at_ = 0;
  std::size_t selected_bytes_ = 0;
  bool is_complete_ = true;
};

/// Is told of every change to a database. The journal's backlog implements it. Thread: apply.
class EffectSink {
 public:
  struct Commit {
    DigestAt before;
    DigestAt last;
    std::uint64_t time = 0;                      ///< of the last entry
    std::shared_ptr<const StoredSchema> schema;  ///< as of `before`
    std::optional<std::string_view> records;     ///< see EffectRecorder::records()
  };
  virtual ~EffectSink() = default;
  virtual void committed(const Commit& commit) = 0;
  /// A snapshot that ends at this entry has replaced the database.
  virtual void replaced(const DigestAt& last, std::uint64_t time) = 0;
  /// The database has turned out to differ from that of the majority, so the newest records may be wrong too.
  virtual void diverged() = 0;
};

}  // namespace flotilla::state
