// What clients see. The fields of results are spelled as in RealWorld's JSON.
#pragma once

#include <flotilla/model/sign_ins.hpp>

#include "tables.hpp"

namespace conduit {

using MaybeText = std::optional<Text>;

/// Users may run the functions whose names begin with "blog.", and no others.
inline const model::Issuer issuer{"blog", model::Rights{.commands = {"blog.*"}, .queries = {"blog.*"}}};

/// Returns the user who calls, or 0 for anybody else.
inline Id me(model::Reader txn) {
  return std::stoll(model::user_of(txn, issuer.name).value_or("0"));
}
inline model::Found<Id> user_named(model::Reader txn, const Text& name) {
  return users(txn).by(by_username, name).keys().first();
}
inline Id article_at(model::Reader txn, const Text& slug) {
  return articles(txn).by(by_slug, slug).keys().first().value();
}

struct Account {
  Text username, email, bio, image, token;
};
inline Account account_of(const User& user) {
  return {user.username, user.email, user.bio, user.image, ""};
}

struct Profile {
  Text username, bio, image;
  bool following = false;
};
inline Profile profile_of(model::Reader txn, Id id) {
  const User user = users(txn).at(id);
  return {user.username, user.bio, user.image, follows(txn).contains({me(txn), id})};
}

struct ShownComment {
  Id id = 0;
  Text body;
  LogTime createdAt, updatedAt;
  Profile author;
};
inline ShownComment show_comment(model::Reader txn, Id id) {
  const Comment comment = comments(txn).at(id);
  return {id, comment.body, comment.created, comment.created, profile_of(txn, comment.author)};
}

struct ShownArticle {
  Text slug, title, description, body;
  std::set<Text> tagList;
  LogTime createdAt, updatedAt;
  Profile author;
  bool favorited = false;
  std::uint64_t favoritesCount = 0;
};
inline ShownArticle show_article(model::Reader txn, Id id) {
  const auto [author, created, updated, slug, title, description, body, tags] = articles(txn).at(id);
  const bool is_favorite = favorites(txn).contains({id, me(txn)});
  const std::uint64_t fans = favorites(txn).total(per_article, id).count;
  return {slug, title, description, body, tags, created, updated, profile_of(txn, author), is_favorite, fans};
}

struct Filter {
  MaybeText tag, author, favorited;
};
struct Window {
  std::uint32_t offset = 0, limit = 0;
};
struct Listing {
  std::vector<ShownArticle> articles;
  std::uint64_t articlesCount = 0;
};
Listing listing_of(model::Reader txn, const auto& newest_first, std::uint64_t count, Window window) {
  Listing listing{{}, count};
  for (std::uint64_t position = 0; const Id id : newest_first) {
    if (listing.articles.size() == std::min(window.limit, 100U)) break;
    if (position++ >= window.offset) listing.articles.emplace_back(show_article(txn, id)).body.clear();
  }
  return listing;
}

/// The API wants the number of all matches, so each filter visits all its keys.
inline Listing run_get_articles(model::Reader txn, const Filter& filter, Window window) {
  std::optional<std::set<Id, std::greater<>>> ids;
  const auto keep_only = [&](const auto& selection, auto id_of) {
    const auto earlier = std::exchange(ids, std::set<Id, std::greater<>>());
    for (const auto& key : selection.keys()) {
      if (const Id id = std::invoke(id_of, key); !earlier || earlier->contains(id)) ids->insert(id);
    }
  };
  const auto user = [&](const Text& name) { return user_named(txn, name).value_or(0); };
  if (filter.author) keep_only(articles(txn).by(by_author, user(*filter.author)), std::identity());
  if (filter.favorited) keep_only(favorites(txn).by(by_user, user(*filter.favorited)), &Favorite::article);
  if (filter.tag) keep_only(articles(txn).by(by_tag, *filter.tag), std::identity());
  if (ids) return listing_of(txn, *ids, ids->size(), window);
  return listing_of(txn, articles(txn).all().backward().keys(), articles(txn).size(), window);
}

inline Listing run_get_feed(model::Reader txn, Window window) {
  std::vector<Id> authors;
  for (const Follow& followed : follows(txn).prefix(me(txn)).keys()) authors.push_back(followed.author);
  std::uint64_t count = 0;
  for (const Id author : authors) count += articles(txn).total(per_author, author).count;
  return listing_of(txn, articles(txn).by_any(by_author, authors).backward().keys(), count, window);
}

/// The API has no pages of comments, and a result may have 4 MiB. So this returns the newest 500.
inline std::vector<ShownComment> run_get_comments(model::Reader txn, const Text& slug) {
  const auto page = comments(txn).by(by_article, article_at(txn, slug)).backward().keys().page(500);
  std::vector<ShownComment> shown;
  for (const Id id : page.rows) shown.push_back(show_comment(txn, id));
  return shown;
}

inline std::vector<Text> run_get_tags(model::Reader txn) {
  std::multimap<std::uint64_t, Text, std::greater<>> ranked;
  for (const auto& [tag, total] : articles(txn).totals(per_tag)) ranked.emplace(total.count, tag);
  std::vector<Text> popular;
  for (auto at = ranked.begin(); at != ranked.end() && popular.size() < 20; ++at) popular.push_back(at->second);
  return popular;
}

constexpr model::Query<std::pair<Id, User>(Text)> find_user{"find_user"};
constexpr model::Query<Account()> get_account{"blog.account"};
constexpr model::Query<Profile(Text)> get_profile{"blog.profile"};
constexpr model::Query<ShownArticle(Text)> get_article{"blog.article"};
constexpr model::Query<Listing(Filter, Window)> get_articles{"blog.articles"};
constexpr model::Query<Listing(Window)> get_feed{"blog.feed"};
constexpr model::Query<std::vector<ShownComment>(Text)> get_comments{"blog.comments"};
constexpr model::Query<std::vector<Text>()> get_tags{"blog.tags"};

inline void add_queries(Commands& all) {
  using model::Reader;
  all.add(find_user, [](Reader txn, const Text& email) { return users(txn).by(by_email, email).first().value_or({}); });
  all.add(get_account, [](Reader txn) { return account_of(users(txn).at(me(txn))); });
  all.add(get_profile, [](Reader txn, const Text& name) { return profile_of(txn, user_named(txn, name).value()); });
  all.add(get_article, [](Reader txn, const Text& slug) { return show_article(txn, article_at(txn, slug)); });
  all.add(get_articles, run_get_articles).add(get_feed, run_get_feed);
  all.add(get_comments, run_get_comments).add(get_tags, run_get_tags);
}

}  // namespace conduit
