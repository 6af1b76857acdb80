#!/usr/bin/env python3
"""conduit_test.py CONDUIT: uses the blog on three members, and goes on after their leader is killed."""
import json
import re
import sys
import tempfile
import unittest
from pathlib import Path

from auction_test import Cluster, request

PROGRAM = sys.argv.pop(1)
PASSWORD = "correct horse"


class Conduit(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM, Path(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.addClassCleanup(cls.cluster.close)
        for address in cls.cluster.addresses:
            cls.cluster.start(address)
        cls.member = cls.cluster.addresses[0]
        cls.cluster.run("status", "--wait")
        cls.cluster.run("migrate")
        cls.ann, cls.bob, cls.eve = map(cls.sign_up, ("ann", "bob", "Ève"))

    @classmethod
    def ask(cls, line, token=None, status=200, **body):
        method, path = line.split()
        headers = {"Authorization": f"Token {token}"} if token else {}
        with request(cls.member, method, "/api" + path, None, headers, json.dumps(body) if body else None) as answer:
            text = answer.read()
            assert answer.status == status, (line, answer.status, text)
            return json.loads(text or "null")

    @classmethod
    def sign_up(cls, name):
        user = {"username": name, "email": f"{name}@example.com", "password": PASSWORD}
        return cls.ask("POST /users", status=201, user=user)["user"]["token"]

    def publish(self, token, title, *tags):
        draft = {"title": title, "description": "about", "body": "text", "tagList": tags}
        return "/articles/" + self.ask("POST /articles", token, 201, article=draft)["article"]["slug"]

    def titles(self, rest, token=None):
        listing = self.ask("GET /articles" + rest, token)
        return "".join(article["title"] for article in listing["articles"]), listing["articlesCount"]

    def tearDown(self):
        tokens = {"ann": self.ann, "bob": self.bob, "Ève": self.eve}
        for article in self.ask("GET /articles")["articles"]:
            self.ask("DELETE /articles/" + article["slug"], tokens[article["author"]["username"]], 204)

    def test_listings_and_feeds_have_the_newest_first(self):
        first = self.publish(self.ann, "A", "cats", "dogs")
        self.publish(self.bob, "B", "dogs")
        self.publish(self.eve, "C")
        self.publish(self.ann, "D")
        self.ask(f"POST {first}/favorite", self.bob)
        self.assertEqual(self.titles("?offset=1&limit=2"), ("CB", 4))
        self.assertEqual(self.titles("?tag=dogs"), ("BA", 2))
        self.assertEqual(self.titles("?tag=dogs&author=ANN"), ("A", 1))
        self.assertEqual(self.titles("?favorited=bob"), ("A", 1))
        self.assertEqual(self.titles("?author=nobody&tag=dogs"), ("", 0))
        self.assertEqual(self.ask("GET /tags"), {"tags": ["dogs", "cats"]})
        self.assertEqual(self.titles("/feed", self.eve), ("", 0))
        for name in "ann", "bob":
            self.assertTrue(self.ask(f"POST /profiles/{name}/follow", self.eve)["profile"]["following"])
        self.assertFalse(self.ask("GET /profiles/ann")["profile"]["following"])
        self.assertEqual(self.titles("/feed", self.eve), ("DBA", 3))
        self.ask("DELETE /profiles/bob/follow", self.eve)
        self.assertEqual(self.titles("/feed?offset=1", self.eve), ("A", 2))

    def test_an_article_takes_its_comments_favorites_and_tags_with_it(self):
        path = self.publish(self.ann, "A", "cats")
        self.ask(f"POST {path}/comments", self.bob, comment={"body": "nice"})
        for method, token, count in ("POST", self.bob, 1), ("POST", self.eve, 2), ("DELETE", self.bob, 1):
            for _ in range(2):
                self.assertEqual(self.ask(f"{method} {path}/favorite", token)["article"]["favoritesCount"], count)
        self.ask(f"DELETE {path}", self.ann, 204)
        self.ask(f"GET {path}", status=404)
        self.assertEqual(self.ask("GET /tags"), {"tags": []})
        self.assertEqual(self.cluster.run("ls", "comments") + self.cluster.run("ls", "favorites"), "")

    def test_only_authors_change_their_texts(self):
        path, other = self.publish(self.ann, "A"), self.publish(self.ann, "A")
        comment = self.ask(f"POST {path}/comments", self.bob, comment={"body": "nice"})["comment"]
        for token, status in (None, 401), ("wrong", 401), (self.eve, 403):
            self.ask(f"PUT {path}", token, status, article={"body": "mine"})
            self.ask(f"DELETE {path}", token, status)
            self.ask(f"DELETE {path}/comments/{comment['id']}", token, status)
        self.ask(f"DELETE {other}/comments/{comment['id']}", self.bob, 404)
        self.assertEqual(self.ask(f"GET {path}/comments"), {"comments": [comment]})
        self.ask(f"DELETE {path}/comments/{comment['id']}", self.bob, 204)
        self.assertEqual(self.ask(f"GET {path}/comments"), {"comments": []})
        edited = self.ask(f"PUT {path}", self.ann, article={"title": "Hello, World!", "slug": "ignored"})["article"]
        self.assertRegex(edited["slug"], r"^hello-world-\d+$")
        self.assertEqual(edited["body"], "text")

    def test_errors_name_the_field(self):
        for field, value in ("username", "èVE"), ("email", "BOB@example.com"), ("email", "e" * 600), ("password", "a"):
            self.assertIn(field, self.ask("PUT /user", self.ann, 422, user={field: value})["errors"])
        path = self.publish(self.ann, "A")
        for field, draft in ("title", {"title": "t" * 600}), ("body", {"body": ""}), ("tag", {"tagList": ["t" * 600]}):
            self.assertIn(field, self.ask(f"PUT {path}", self.ann, 422, article=draft)["errors"])
        self.assertIn("limit", self.ask("GET /articles?limit=-1", status=422)["errors"]["request"][0])

    def test_a_new_password_ends_the_old_sign_ins(self):
        old = self.sign_up("dan")
        self.assertEqual(self.ask("PUT /user", old, user={"bio": "hi", "password": ""})["user"]["token"], old)
        new = self.ask("PUT /user", old, user={"password": "battery staple"})["user"]["token"]
        self.ask("GET /user", old, 401)
        self.assertEqual(self.ask("GET /user", new)["user"]["bio"], "hi")
        for name, password, status in ("dan", PASSWORD, 401), ("nobody", "", 401), ("DAN", "battery staple", 200):
            self.ask("POST /users/login", None, status, user={"email": f"{name}@example.com", "password": password})

    def test_passwords_stay_secret(self):
        for token, status in (None, 401), (self.bob, 403):
            for method, path, body in ("GET", "/tables/users", None), ("POST", "/queries/find_user", '["a"]'):
                with request(self.member, method, path, token, body=body) as answer:
                    self.assertEqual(answer.status, status)
        log = b"".join(file.read_bytes() for file in (self.cluster.directory / self.member / "log").iterdir())
        self.assertEqual([text.encode() in log for text in ("ann@example.com", PASSWORD)], [True, False])

    def test_users_do_not_notice_a_killed_leader(self):
        self.publish(self.ann, "A")
        leader = re.findall(r"(?m)^leader (\S+)", self.cluster.run("status", "--wait"))[-1]
        Conduit.member = next(address for address in self.cluster.addresses if address != leader)
        self.cluster.kill(leader)
        self.publish(self.ann, "B")
        self.assertEqual(self.titles(""), ("BA", 2))


if __name__ == "__main__":
    unittest.main()
