// What Conduit stores, and the rules that hold for it.
#pragma once

#include <algorithm>
#include <set>
#include <string>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>

#include "password.hpp"

namespace conduit {

using namespace flotilla;
using Id = std::int64_t;
using Text = std::string;

/// A check of a field's size. Clients see its name in their errors.
template <class Row, class Field>
constexpr auto sized(std::string_view name, Field Row::*field, std::size_t min, std::size_t max) {
  return model::check(name, [=](const Row& row) { return (row.*field).size() >= min && (row.*field).size() <= max; });
}

struct User {
  Text username, email, bio, image;
  Password password;
};
constexpr auto by_username = model::unique("by_username", model::folded(&User::username));
constexpr auto by_email = model::unique("by_email", model::folded(&User::email));
constexpr auto has_short_image = sized("image", &User::image, 0, 1000);
constexpr auto users =
    model::table<Id, User>("users", sized("username", &User::username, 1, 100), sized("email", &User::email, 3, 254),
                           sized("bio", &User::bio, 0, 1000), has_short_image, by_username, by_email);

struct Follow {
  Id reader = 0, author = 0;
};
constexpr auto follows = model::table<Follow, LogTime>("follows", model::reference("of_reader", users),
                                                       model::reference("by_author", users, &Follow::author));

/// Ids grow with time, so each index has the newest article last.
struct Article {
  Id author = 0;
  LogTime created = {}, updated = {};
  Text slug = {}, title = {}, description = {}, body = {};
  std::set<Text> tags = {};
};
constexpr auto by_slug = model::unique("by_slug", &Article::slug);
constexpr auto by_author = model::reference("by_author", users, &Article::author);
constexpr auto by_tag = model::index("by_tag", &Article::tags);
constexpr auto per_author = model::total("per_author", &Article::author);
constexpr auto per_tag = model::total("per_tag", &Article::tags);
constexpr auto has_short_tags = model::check("tag", [](const Article& article) {
  return std::ranges::all_of(article.tags, [](const Text& tag) { return !tag.empty() && tag.size() <= 100; });
});
constexpr auto articles = model::table<Id, Article>(
    "articles", sized("title", &Article::title, 1, 200), sized("description", &Article::description, 1, 1000),
    sized("body", &Article::body, 1, 50'000), sized("tagList", &Article::tags, 0, 20), has_short_tags, by_slug,
    by_author, by_tag, per_author, per_tag);
constexpr model::Sequence article_ids{"article_ids"};

struct Comment {
  Id article = 0, author = 0;
  LogTime created;
  Text body;
};
constexpr auto by_article = model::reference("by_article", articles, &Comment::article).cascade();
constexpr auto comments = model::table<Id, Comment>("comments", sized("body", &Comment::body, 1, 2000), by_article,
                                                    model::reference("by_author", users, &Comment::author));

struct Favorite {
  Id article = 0, user = 0;
};
constexpr auto of_article = model::reference("of_article", articles).cascade();
constexpr auto by_user = model::reference("by_user", users, &Favorite::user);
constexpr auto per_article = model::total("per_article", &Favorite::article);
constexpr auto favorites = model::table<Favorite, LogTime>("favorites", of_article, by_user, per_article);

}  // namespace conduit
