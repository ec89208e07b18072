"""Sending and listing memberships of accounts."""

import asyncio

from support import Case, until

from sojourn import AsyncSojourn, MemberOf, RefusedError


class Accounts(Case):
    def test_people_join_change_their_role_and_leave(self) -> None:
        ada, ben = {"user_id": "ada"}, {"user_id": "ben"}
        self.client.send("team.changed", customer=ada, member_of=[MemberOf("acme", role="member"), MemberOf(17)])
        self.client.send("team.changed", customer=ben, member_of=[MemberOf("acme", role="member")])
        self.client.send("team.changed", customer=ada, member_of=[MemberOf("acme", role="admin")])

        accounts = self.client.accounts(customer=ada)
        self.assertEqual([(account.account_id, account.role) for account in accounts], [("17", None), ("acme", "admin")])
        until(lambda: len(self.client.members("acme")) == 2)
        admins = until(lambda: self.client.members("acme", roles="admin"))
        self.assertEqual([(admin.customer, admin.role) for admin in admins], [(ada, "admin")])

        async def leave() -> None:
            async with AsyncSojourn(source="tests") as client:
                await client.send("team.changed", customer=ada, member_of=[MemberOf("acme", left=True)])
                self.assertEqual([account.account_id for account in await client.accounts(customer=ada)], ["17"])
                self.assertEqual([member.customer for member in await client.members("acme")], [ben])

        asyncio.run(leave())

    def test_strangers_have_empty_lists_and_mistakes_are_errors(self) -> None:
        self.assertEqual((self.client.accounts(customer={"user_id": "nobody"}), self.client.members("nothing")), ([], []))
        with self.assertRaisesRegex(ValueError, "exactly one identifier"):
            self.client.accounts(customer={"user_id": 1, "email": "ada@example.com"})
        with self.assertRaisesRegex(RefusedError, "listed twice"):
            self.client.send("team.changed", customer=self.customer, member_of=[MemberOf("a"), MemberOf("a", left=True)])
