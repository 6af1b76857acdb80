#include "journal/finder.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

namespace flotilla::journal {
namespace {

std::vector<Span> united(std::vector<Span> some, const std::vector<Span>& others = {}) {
  some.insert(some.end(), others.begin(), others.end());
  std::ranges::sort(some, {}, &Span::before);
  std::vector<Span> all;
  for (const Span& span : some) append(all, span);
  return all;
}

/// The first entries after `position` that are missing. Requires: united() has made `held`.
Span gap_after(Index position, const std::vector<Span>& held, Index last) {
  for (const Span& span : held) {
    if (span.before > position) return {position, std::min(span.before, last)};
    position = std::max(position, span.last);
  }
  return {position, last};
}

std::vector<Gap> find_gaps(const Archiver::View& view, std::vector<Index> positions, const std::vector<Span>& held,
                           Index last) {
  // What follows the very end of a chain can vouch for its unconfirmed records.
  for (const Span& chain : view.ended) {
    for (const Index position : {chain.before, chain.last})
      positions.push_back(std::max(position, view.pruned_through));
  }
  std::ranges::sort(positions);
  std::vector<Gap> gaps;
  for (const Index position : positions) {
    const Span span = gap_after(position, held, last);
    if (span.before < span.last && (gaps.empty() || gaps.back().span.before < span.before))
      gaps.push_back({span, span.before >= view.pruned_through});
  }
  return gaps;
}

/// The entry after which nothing is missing up to `last`.
Index whole_before(Index last, const std::vector<Span>& held) {
  const auto span = std::ranges::lower_bound(held, last, {}, &Span::last);
  return span == held.end() ? last : std::min(span->before, last);
}

/// Keeps the most hopeful error of all attempts.
std::optional<Found> try_volume(files::FileSystem& files, const std::optional<Location>& location,
                                std::optional<Error>& error) {
  if (!location) return std::nullopt;
  auto volume = read_volume(files, location->path, location->item);
  if (volume) return Found{std::move(*volume), location->through};
  if (!error || *error == Errc::damaged)
    error = volume.error() == Errc::not_found ? Error(Errc::damaged, location->path + " is missing") : volume.error();
  return std::nullopt;
}

}  // namespace

std::shared_ptr<const Finder::Survey> Finder::known_survey(const Archiver::View& view) const {
  const std::lock_guard lock(mutex_);
  if (survey_ && survey_->revision < view.revision) survey_.reset();
  return survey_;
}

/// After a restore or a recovery, earlier entries are in the folder of another cluster.
std::shared_ptr<const Finder::Survey> Finder::new_survey(const Archiver::View& view) const {
  const auto survey = std::make_shared<Survey>(Survey{view.revision});
  const auto or_nothing = [&]<class T>(Result<T> result) {
    if (!result) survey->failure = result.error();
    return std::move(result).value_or(T());
  };
  const std::string archive = parts_.options.journal_dir;
  std::vector<Chain> chains = or_nothing(list_chains(parts_.archive, archive, view.cluster));
  for (const ClusterId& other : or_nothing(list_clusters(parts_.archive, archive))) {
    if (other != view.cluster)
      std::ranges::move(or_nothing(list_chains(parts_.archive, archive, other)), std::back_inserter(chains));
  }
  survey->chains =
      or_nothing(history_of(parts_.archive, std::move(chains), view.cluster, view.anchor, parts_.lineage.forks()));
  for (const Chain& chain : survey->chains) {
    for (const Item& volume : chain.volumes) append(survey->spans, {volume.before, chain.usable(volume.last)});
  }
  const std::lock_guard lock(mutex_);
  return survey_ = survey;
}

Result<Found> Finder::read(Index position, Index missing) const {
  std::optional<Error> error;
  if (auto found = try_volume(parts_.archive, archiver_.locate(position), error)) return std::move(*found);
  const Archiver::View view = archiver_.view();
  std::shared_ptr<const Survey> survey;
  for (const bool is_new : {false, true}) {
    survey = is_new && view.cluster ? new_survey(view) : known_survey(view);
    if (!survey) continue;
    for (const Chain& chain : survey->chains) {
      if (auto found = try_volume(parts_.archive, chain.locate(position, no_end), error)) return std::move(*found);
    }
  }
  if (const auto& failure = view.failure || !survey ? view.failure : survey->failure)
    return fail(Errc::io_error, failure->message(), *failure);
  if (!survey || !view.is_anchored || position >= view.anchor.index)
    return fail(Errc::timeout, "it has not opened its archive yet");
  if (error) return fail(*error);
  const auto awaits_witness = [&](const Span& chain) {
    return chain.continues(position) && missing <= chain.last && chain.last < view.anchor.index &&
           std::ranges::none_of(survey->spans, [&](const Span& span) { return span.continues(chain.last); });
  };
  if (std::ranges::any_of(view.ended, awaits_witness))
    return fail(Errc::io_error,
                fmt::format("no other member has confirmed its record of entry {} yet", position.value + 1));
  return fail(Errc::damaged, fmt::format("its journal does not have entry {}", position.value + 1));
}

Coverage Finder::cover(std::vector<Span> spooled, const std::vector<Index>& positions, Index last) const {
  Archiver::View view = archiver_.view();
  if (!view.cluster && !view.failure) return {};
  std::vector<Span> held = united(std::move(spooled), view.spans);
  auto survey = known_survey(view);
  if (!survey && view.cluster && !find_gaps(view, positions, held, last).empty()) survey = new_survey(view);
  if (survey) {
    held = united(std::move(held), survey->spans);
    view.spans.insert(view.spans.end(), survey->spans.begin(), survey->spans.end());
    for (const Chain& chain : survey->chains) {
      for (const Item& backup : chain.backups) {
        if (chain.cluster == view.cluster && chain.usable(backup.last) == backup.last)
          view.backups.push_back(backup.last);
      }
    }
  }
  std::ranges::sort(view.backups);
  const auto first = std::ranges::lower_bound(view.backups, whole_before(view.anchor.index, united(view.spans)));
  return {find_gaps(view, positions, held, last), last ? whole_before(last, held) : no_end,
          first == view.backups.end() ? Index() : *first};
}

}  // namespace flotilla::journal
