// Tokens and sign-ins are issued, rotated and ended among upgrades and crashes. Each must work exactly as long as the model
// says, and a user's request must run once, whichever sign-in repeats it.
#include "db/tokens/callers.hpp"
#include "flotilla/detail/applied_time.hpp"
#include "lifecycle/world.hpp"
#include "state/access/sign_in_rows.hpp"

namespace flotilla::lifecycle::tokens {

using namespace std::chrono_literals;

constexpr const char* issuer = "web";

struct Holder {
  std::string user;  ///< empty for a text of the issuer
  std::uint64_t id = 0;
  std::uint64_t secret = 0;
  LogTime end = LogTime::max();

  std::string name() const { return user.empty() ? issuer : state::caller_name(issuer, user); }
};

class Tokens final : public Feature {
 public:
  Tokens() {
    verbs = {{"visit", 2, [this](World& world) { visit(world); }}};
    expected = {"calls with a token", "calls with an ended token", "sign-ins that expire",
                "repeated requests of a user"};
  }

  void add_to(Commands& commands, std::size_t /*version*/) const override {
    commands.add(model::tokens);
    commands.add("visit", [](WriteTxn& txn, const Args&) { return encode_value(Visit(txn.caller(), txn.time())); });
  }

  void check(World& world, std::size_t member) override {
    if (holders_.empty()) return;
    const ReadTxn txn = world.read(member);
    const LogTime now = detail::applied_time(txn);
    const auto row_of = [&txn](std::string_view key) { return txn.table(state::tokens_table).get(key); };
    for (const Holder& one : holders_) {
      const bool works =
          state::token_of({.name = one.name(), .id = one.id, .secret = one.secret}, row_of, now).has_value();
      if (works != (now < one.end)) throw Violation(works ? "an ended token reads" : "a token cannot read", one.name());
    }
  }

  void finish(World& world) override {
    for (const Holder& one : holders_) {
      if (one.end == LogTime::min() || one.end > detail::applied_time(world.read(0))) continue;
      world.wait_until("an expired sign-in is removed", [&] {
        return !world.read(0).table(state::tokens_table).contains(state::sign_in_key(one.name(), one.secret));
      });
      world.count("sign-ins that expire");
    }
  }

 private:
  using Visit = std::pair<std::string, LogTime>;

  void visit(World& world) {
    if (!id_) create(world);
    for (int count = 0; count < 2; ++count) issue(world);
    call(world);
    end_some(world);
    for (int count = 0; count < 2; ++count) call(world);
  }

  /// A refusal by a member that has just started is no result, so the call is made again.
  static Result<Bytes> result_of(World& world, std::string_view command, const std::vector<Bytes>& args,
                                 const CallOptions& options) {
    Result<Bytes> result;
    world.wait_until(fmt::format("the log has {}", command), [&] {
      result = world.call(world.any_running(), command, args, options);
      return result || result.error() == Errc::invalid_argument || result.error() == Errc::not_found;
    });
    return result;
  }

  Bytes change(World& world, const std::vector<std::string>& args) {
    world.say(fmt::format("tokens: {}", args[0]));
    const auto result = result_of(world, tokens_command, args, {.request_id = fmt::format("token {}", ++serial_)});
    if (!result) throw Violation("a change of tokens fails", result.error().message());
    return *result;
  }

  state::TokenSecret new_secret() { return {fmt::format("{:<32}", ++serial_)}; }

  void create(World& world) {
    const state::TokenSecret secret = new_secret();
    change(world, state::creation_args(issuer, secret.hash, {.commands = {"visit"}}));
    id_ = secret.id();
    holders_.push_back({"", *id_, *id_});
  }

  void issue(World& world) {
    const state::TokenSecret secret = new_secret();
    Holder added{world.one_of({"a", "a/b"}), *id_, secret.id()};
    const std::chrono::milliseconds lifetime(10 << (2 * world.draw(8)));
    if (!decode_value(change(world, state::sign_in_args(issuer, added.user, secret.hash, lifetime)), added.end))
      throw Violation("a sign-in has no end", added.user);
    holders_.push_back(added);
  }

  void end_where(const std::function<bool(const Holder&)>& is_meant) {
    for (Holder& one : holders_) one.end = is_meant(one) ? LogTime::min() : one.end;
  }

  void rotate(World& world, std::chrono::milliseconds overlap) {
    const state::TokenSecret secret = new_secret();
    const auto is_working_text = [](const Holder& one) { return one.user.empty() && one.end == LogTime::max(); };
    if (std::ranges::count_if(holders_, is_working_text) == 8) overlap = 0s;
    change(world, state::rotation_args(issuer, secret.hash, {overlap}));
    end_where([&](const Holder&) { return overlap == 0s; });
    holders_.push_back({"", *id_, secret.id()});
  }

  void end_some(World& world) {
    const Holder last = holders_.back();
    switch (world.draw(7)) {
      case 0:
        change(world, state::sign_out_args({issuer, last.user}, last.secret));
        return end_where([&](const Holder& one) { return one.secret == last.secret; });
      case 1:
        change(world, state::sign_out_args({issuer, last.user}));
        return end_where([&](const Holder& one) { return one.user == last.user; });
      case 2:
        change(world, state::sign_out_args({issuer}));
        return end_where([](const Holder& one) { return !one.user.empty(); });
      case 3:
        change(world, state::revocation_args(issuer));
        id_.reset();
        return end_where([](const Holder&) { return true; });
      case 4: return rotate(world, 0s);
      default: return rotate(world, 24h);
    }
  }

  void call(World& world) {
    const Holder& one = holders_[holders_.size() - 1 - world.draw(std::min<std::size_t>(holders_.size(), 5))];
    const std::string request = world.one_of({"", "b/"}) + std::to_string(one.id);
    world.say(fmt::format("{} sends the request {}", one.name(), request));
    const auto result = result_of(world, "visit", {},
                                  {.request_id = request,
                                   .request_memory = 24h,
                                   .caller = detail::Callers::make(one.name(), one.id, one.secret)});
    if (const auto first = results_.find({one.name(), request}); first != results_.end()) {
      if (result != first->second) throw Violation("a repeated request has another result", one.name());
      return world.count("repeated requests of a user");
    }
    if (!result) {
      if (!model::is_unknown_token(result.error()) || detail::applied_time(world.read(world.any_running())) < one.end)
        throw Violation("a token cannot call", result.error().message());
      return world.count("calls with an ended token");
    }
    if (Visit seen; !decode_value(*result, seen) || seen.first != one.name() || seen.second >= one.end)
      throw Violation("a command runs for an ended token or another caller", one.name());
    results_[{one.name(), request}] = *result;
    world.count("calls with a token");
  }

  std::optional<std::uint64_t> id_;  ///< of the issuer, while it exists
  std::uint64_t serial_ = 0;
  std::vector<Holder> holders_;
  std::map<std::pair<std::string, std::string>, Bytes> results_;  ///< by caller and request id
};

const Registered<Tokens> registered("tokens");

}  // namespace flotilla::lifecycle::tokens
