// Two releases of one program, for the tests of their callers. The second adds a field to a row, a result and an argument.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/model.hpp"

namespace flotilla::model_test::releases {

inline constexpr model::Feature counting{"counting"};

/// The names are the same in both releases, and only the types differ.
template <class Note, class Reminder>
struct Calls {
  static constexpr Command<Note(int, std::string)> edit{"edit"};
  static constexpr Command<void(int, Note)> save{"save"};
  static constexpr Command<void(int, Note)> save_later{"save_later"};
  static constexpr Command<void(int, int, Note)> renumber{"renumber", "from", "to", "note"};
  static constexpr Command<int(Reminder)> remind{"remind"};
  static constexpr Command<void(int)> remind_later{"remind_later"};
  static constexpr model::Query<std::map<int, Note>()> all_notes{"all_notes"};
  static constexpr model::Query<int(Reminder)> urgency_of{"urgency_of"};
};

inline constexpr auto urgencies = model::table<int, int>("urgencies");

template <class Note, class Reminder, const auto& Notes>
Commands program_with(void (*on_edit)(WriteTxn&, Note&), int (*urgency)(const Reminder&)) {
  using Api = Calls<Note, Reminder>;
  Commands all;
  all.add(Notes, urgencies);
  all.add(Api::edit, [on_edit](WriteTxn& txn, int id, const std::string& text) {
    Note note = Notes(txn).get(id).value_or(Note());
    note.text = text;
    note.length = static_cast<int>(text.size());
    on_edit(txn, note);
    Notes(txn).put(id, note);
    return note;
  });
  all.add(Api::save, [](WriteTxn& txn, int id, const Note& note) { Notes(txn).put(id, note); });
  all.add(Api::save_later, [](WriteTxn& txn, int id, const Note& note) {
    txn.schedule_after(std::chrono::minutes(1), Api::save(id, note));
  });
  all.add(Api::renumber, [](WriteTxn& txn, int from, int to, const Note& note) {
    Notes(txn).put(to, note);
    Notes(txn).remove(from);
  });
  all.add(Api::remind, [urgency](WriteTxn& txn, const Reminder& reminder) {
    urgencies(txn).put(reminder.note, urgency(reminder));
    return urgency(reminder);
  });
  all.add(Api::remind_later,
          [](WriteTxn& txn, int note) { txn.schedule_after(std::chrono::minutes(1), Api::remind({note})); });
  all.add(Api::all_notes, [](model::Reader txn) {
    std::map<int, Note> notes;
    for (const auto& [id, note] : Notes(txn).all()) notes[id] = note;
    return notes;
  });
  all.add(Api::urgency_of, [urgency](model::Reader, const Reminder& reminder) { return urgency(reminder); });
  return all;
}

namespace one {
struct Note {
  std::string text;
  int length = 0;
  bool operator==(const Note&) const = default;
};
struct Reminder {
  int note = 0;
};
using Api = Calls<Note, Reminder>;
inline constexpr auto notes = model::table<int, Note>("notes");
inline Commands program() {
  return program_with<Note, Reminder, notes>([](WriteTxn&, Note&) {}, [](const Reminder&) { return 3; });
}
}  // namespace one

namespace two {
struct Note {
  std::string text;
  int edits = 100;  // in the middle, where a decoder that only skips the end would take it for the length
  int length = 0;
  bool operator==(const Note&) const = default;
};
struct Reminder {
  int note = 0;
  int urgency = 3;
};
using Api = Calls<Note, Reminder>;
inline constexpr auto with_edits = model::added<"edits">;
inline constexpr auto notes = model::table<int, Note>("notes", with_edits);
inline Commands without_feature() {
  return program_with<Note, Reminder, notes>([](WriteTxn& txn, Note& note) { note.edits += txn.has(counting) ? 1 : 0; },
                                             [](const Reminder& reminder) { return reminder.urgency; });
}
inline Commands program() {
  return without_feature().add(counting, model::needs(notes, with_edits));
}
}  // namespace two

}  // namespace flotilla::model_test::releases
