// A bit flips on the disk of one member. Neither a read nor a command there may return the changed value, and the member must repair
// itself.
#include "lifecycle/world.hpp"
#include "state/txn/database.hpp"
#include "support/change_bytes.hpp"

namespace flotilla::lifecycle::damage {

class Damage final : public Feature {
 public:
  Damage() {
    verbs = {{"flip", 1, [this](World& world) { flip(world); }}};
    expected = {"a damaged member repairs itself"};
  }

  void add_to(Commands& commands, std::size_t /*version*/) const override {
    commands.add("engrave", [](WriteTxn& txn, const Args& args) {
      txn.table("stones").put("stone", args[0]);
      return Bytes();
    });
    commands.add("decipher",
                 [](WriteTxn& txn, const Args&) { return Bytes(txn.table("stones").get("stone").value_or("")); });
  }

  void check(World& world, std::size_t member) override {
    if (!text_.empty()) require_right(world.read(member).table("stones").get("stone").value_or(""));
  }

 private:
  void require_right(std::string_view found) const {
    if (found != text_) throw Violation("a damaged value is returned", std::string(found));
  }

  void flip(World& world) {
    // While the programs differ, a member may be unable to use the copy of another one.
    if (std::ranges::any_of(world.features(),
                            [](const auto& part) { return part->rollout.is_pending() || part->rollout.is_mixed(); }))
      return;
    world.revive();
    const std::size_t member = world.draw(member_count);
    const std::string text = fmt::format("inscription {:04}", ++flips_);
    if (!world.call(member, "engrave", {text})) return;
    text_ = text;
    world.stop(member, Stop::close);  // afterwards, the value is in the file
    world.revive();
    const auto file = detail::ReadTxnState::of(world.read(member)).database().environment().directory() / "data.mdb";
    const std::uint64_t copies = world.cluster().status(member).snapshots_installed;
    world.say(fmt::format("a bit flips on the disk of member {}", member));
    test::change_bytes(file, text, "h" + text.substr(1));
    world.outvoting_in([&] {
      // World::call() could kill the member, which would then count its snapshots anew.
      if (const auto found = world.draw(2) == 0 ? world.cluster().command(member, "decipher", {}) : Bytes(text))
        require_right(*found);
      world.wait_until("the damaged member repairs itself", [&] {
        const auto found = world.cluster().get(member, "stones", "stone");
        if (found) require_right(found->value_or(""));
        return found && !world.cluster().status(member).diverged;
      });
    });
    if (world.cluster().status(member).snapshots_installed > copies) world.count("a damaged member repairs itself");
  }

  std::string text_;
  int flips_ = 0;
};

const Registered<Damage> registered("damage");

}  // namespace flotilla::lifecycle::damage
