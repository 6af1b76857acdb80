#include "member/storage/gap_filling.hpp"

#include <algorithm>
#include <chrono>

#include "base/assert.hpp"
#include "journal/journal.hpp"
#include "services/records.hpp"

namespace flotilla::member {
namespace {

constexpr Duration gap_scan_interval = std::chrono::milliseconds(500);
/// Retries become rare because each attempt makes all members list their archives.
constexpr Duration gap_retry_delay_max = std::chrono::minutes(10);

/// Withholds the lineage until an entry after its last fork is confirmed, because the majority may still reject a
/// changed replay.
Result<SharedBytes> confirmed_lineage(journal::Journal& journal) {
  const journal::Lineage forks = journal.lineage().forks();
  if (!forks.empty() && journal.backlog().readable() <= forks.back().index) return fail(Error(Errc::timeout));
  return SharedBytes(journal::lineage_text(forks));
}

/// Returns the confirmed part of the volume with the entry after `position`, encoded as a file.
Result<SharedBytes> records_after(const journal::Journal& journal, Index position) {
  const auto read = journal.read(position);
  if (!read) return fail(read.error());
  const std::optional<journal::Found>& found = *read;
  if (!found) return fail(Error(Errc::timeout));
  const journal::Volume confirmed = found->volume.truncated_after(found->through);
  return SharedBytes(std::move(encode_head(confirmed).append(confirmed.records.view())));
}

}  // namespace

void GapFilling::open_service() {
  const auto find = [this](Index position, const services::Records::Answer& answer) {
    if (context_.options.journal_dir.empty()) return answer(fail(Error(Errc::damaged)));
    if (position == services::lineage_position) return answer(confirmed_lineage(own_journal()));
    context_.platform.history.post([this, position, answer] {
      if (has_stopped_) return;
      context_.platform.loop.post([answer, file = records_after(own_journal(), position)] { answer(file); });
    });
  };
  context_.peers.services.open(service_, context_.services(), find);
}

void GapFilling::tick(const std::vector<Status::Consumer>& consumers, bool is_agreed) {
  const bool is_fenced = context_.data_dir.store().fenced().has_value();
  was_fenced_ = was_fenced_ || is_fenced;
  if (now() < next_scan_at_ || is_fenced || !is_agreed) return;
  next_scan_at_ = Duration::max();
  if (lineage_rounds_ > 0) return ask_lineage(others(), true);
  std::vector<Index> positions;
  for (const Status::Consumer& consumer : consumers) positions.push_back(consumer.position);
  context_.platform.history.post([this, positions] {
    if (has_stopped_) return;
    const Status::Journal before = own_journal().report();
    context_.platform.loop.post([this, before, coverage = own_journal().coverage(positions)] {
      covered_ = before;
      if (!has_stopped_) choose_gap(coverage);
    });
  });
}

std::vector<MemberInfo> GapFilling::others() const {
  std::vector<MemberInfo> members = core_.configuration().members;
  std::erase_if(members, [&](const MemberInfo& member) { return member.id == core_.id(); });
  return members;
}

/// Asks the members one by one. `is_complete` says that all so far have sent a lineage, or said that they have no
/// journal.
void GapFilling::ask_lineage(std::vector<MemberInfo> unasked, bool is_complete) {
  if (unasked.empty() || service_ == nullptr) {
    lineage_rounds_ = is_complete ? 0 : lineage_rounds_ - 1;
    next_scan_at_ = now() + (is_complete ? Duration() : gap_scan_interval);
    return;
  }
  const MemberInfo member = unasked.back();
  unasked.pop_back();
  service_->ask(member, services::lineage_position, [=, this](const Result<SharedBytes>& text) {
    context_.platform.journal.post([=, this] {
      const auto forks = text ? journal::parse_lineage(text->view()) : std::nullopt;
      const bool is_known =
          forks ? own_journal().lineage().learn(*forks).has_value() : !text && text.error() == Errc::damaged;
      context_.platform.loop.post([=, this] { ask_lineage(unasked, is_complete && is_known); });
    });
  });
}

void GapFilling::schedule_scan() {
  FLOTILLA_ASSERT(next_scan_at_ == Duration::max());
  next_scan_at_ = now() + gap_scan_interval;
}

void GapFilling::choose_gap(const journal::Coverage& coverage) {
  covered_.first_index = coverage.first_index;
  covered_.events_after = coverage.events_after;
  std::map<Index, Retry> earlier = std::exchange(retries_, {});
  const journal::Gap* due = nullptr;
  Index counted;
  for (const journal::Gap& gap : coverage.gaps) {
    const Retry& retry = retries_[gap.span.before] = earlier[gap.span.before];
    if (due == nullptr && retry.at <= now()) due = &gap;
    // Gaps with the same end overlap, so only the first of them is counted.
    if (gap.is_wanted && std::exchange(counted, gap.span.last) != gap.span.last)
      covered_.missing_entries += gap.span.last - gap.span.before;
  }
  if (due == nullptr || !own_journal().has_room()) return schedule_scan();
  Retry& retry = retries_[due->span.before];
  retry.delay = std::clamp(retry.delay * 3 / 2, gap_scan_interval, gap_retry_delay_max);
  retry.at = now() + retry.delay;
  Attempt attempt{due->span.before, due->span.last, due->is_wanted, false, others()};
  // The archive may have got the files since it was listed.
  context_.platform.history.post([this, attempt]() mutable {
    if (has_stopped_) return;
    const auto own = own_journal().read(attempt.position);
    attempt.is_lost = !own && own.error() == Errc::damaged;
    context_.platform.loop.post(
        [this, attempt, is_here = own.has_value()] { is_here ? schedule_scan() : ask(attempt); });
  });
}

void GapFilling::ask(const Attempt& attempt) {
  FLOTILLA_ASSERT(attempt.position < attempt.last);
  if (has_stopped_) return;
  if (attempt.unasked.empty() && attempt.is_lost) own_journal().note_missing_everywhere(attempt.position.next());
  if (attempt.unasked.empty() || service_ == nullptr) return schedule_scan();
  service_->ask(attempt.unasked.back(), attempt.position,
                [this, next = attempt](const Result<SharedBytes>& file) mutable {
                  if (file) return next.is_wanted ? store(next, *file) : schedule_scan();
                  next.is_lost = next.is_lost && file.error() == Errc::damaged;
                  next.unasked.pop_back();
                  ask(next);
                });
}

void GapFilling::store(Attempt attempt, const SharedBytes& file) {
  FLOTILLA_ASSERT(!attempt.unasked.empty());
  attempt.is_lost = false;
  context_.platform.history.post([this, attempt = std::move(attempt), file]() mutable {
    if (has_stopped_) return;
    const auto volume = journal::decode_volume(file);
    if (volume && journal::Span{volume->before.index, volume->last.index}.continues(attempt.position) &&
        own_journal().spool_fetched(volume->truncated_after(attempt.last))) {
      attempt.position = volume->last.index;
    } else {
      attempt.unasked.pop_back();
    }
    context_.platform.loop.post([this, attempt] {
      spooled_();
      const bool goes_on = attempt.position < attempt.last && own_journal().has_room();
      goes_on ? ask(attempt) : schedule_scan();
    });
  });
}

void GapFilling::report(Status::Journal& status) const {
  status.missing_entries = covered_.missing_entries;
  status.events_after = context_.data_dir.store().applied_index();
  // The result of the last scan is out of date if the archiver has noticed another gap since.
  if (covered_.gaps != status.gaps) return;
  status.events_after = std::min(status.events_after, covered_.events_after);
  if (covered_.first_index) status.first_index = std::min(status.first_index, covered_.first_index);
}

}  // namespace flotilla::member
