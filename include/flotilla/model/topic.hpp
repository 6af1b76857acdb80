// Topics whose messages are C++ values. docs/reading.md#messages
//
//   constexpr model::Topic<Alarm> alarms{"alarms"};
//   commands.add(alarms);
//   txn.notify(alarms, {"boiler", 97});  // in a command
//   auto subscription = model::subscribe(client, alarms, [](const model::Messages<Alarm>& news) { /* ... */ }).value();
#pragma once

#include <cstddef>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/feed.hpp"
#include "flotilla/model/changes.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::detail {

/// `types` are those of a function that returns a message.
void add_topic(Commands& commands, std::string_view name, CommandTypes types);
void send_to_topic(WriteTxn& txn, std::string_view name, const TypeSignature& signature, std::string_view message);

}  // namespace flotilla::detail

namespace flotilla::model {

/// Register it with Commands::add(). A Client of an earlier release gets the messages without their newer fields.
template <class Message>
class Topic {
 public:
  template <std::size_t Size>
  constexpr explicit Topic(const char (&name)[Size]) : name_(name, Size - 1) {}  // NOLINT(modernize-avoid-c-arrays)

  constexpr std::string_view name() const noexcept { return name_; }

  // For the library:
  constexpr Topic flotilla_declaration() const { return *this; }
  void add_to(Commands& commands) const { detail::add_topic(commands, name_, Command<Message()>::types()); }
  void send(WriteTxn& txn, const Message& message) const {
    detail::send_to_topic(txn, name_, *signature(), encode_value(message));
  }
  static SharedSignature signature() { return Command<Message()>("").shared_signature(); }

 private:
  std::string_view name_;
};

template <class Message>
struct Messages {
  FeedPosition position;    ///< see News::position
  bool has_missed = false;  ///< some messages before these may be lost, because no member had them any more
  std::vector<Message> messages;
};

/// Subscribes on a DB or a Client, and returns what its subscribe() returns. By default, it begins with the next message.
template <class Database, class Message, class Handler>
[[nodiscard]] auto subscribe(Database& database, const Topic<Message>& topic, Handler handler,
                             const Start& start = {}) {
  static_assert(std::is_invocable_v<Handler&, const Messages<Message>&>,
                "the handler must take a `const model::Messages<Message>&`");
  auto decode = [handler = std::move(handler)]<class AnyNews>(const AnyNews& news) mutable {
    Messages<Message> heard{.position = news.position, .messages = {}};
    if constexpr (std::is_same_v<AnyNews, News>) {
      heard.has_missed = news.view != nullptr;
    } else {
      heard.has_missed = news.reset;
    }
    for (const Event& event : news.events) {
      auto message = Message();
      if (!decode_value(event.value, message))
        throw std::runtime_error("a message of the topic " + std::string(event.table) + " has another type");
      heard.messages.push_back(std::move(message));
    }
    handler(std::as_const(heard));
  };
  return database.subscribe({.topic = std::string(topic.name()),
                             .from = start.from,
                             .after = start.after,
                             .from_now = true,
                             .signature = topic.signature()},
                            std::move(decode));
}

}  // namespace flotilla::model
