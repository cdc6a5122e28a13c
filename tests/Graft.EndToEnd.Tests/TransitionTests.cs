using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Users of the Go program that is also called Graft can keep using the same commands.</summary>
[Trait("Tier", "All")]
public sealed class TransitionTests
{
    // The commands from its README, with graft as the program name. The other two nodes start in separate shells.
    private static readonly string[] Session =
    [
        "graft start 127.0.0.1:8080 --cluster 127.0.0.1:8080",
        "graft start 127.0.0.1:8081 --cluster 127.0.0.1:8080",
        "graft start 127.0.0.1:8082 --cluster 127.0.0.1:8080",
        """
            graft command --cluster 127.0.0.1:8081 "CREATE TABLE IF NOT EXISTS users (
                name TEXT NOT NULL UNIQUE
            );

            INSERT INTO users (name)
            VALUES
                ('turing'),
                ('hamilton'),
                ('ritchie');
            "
            """,
    ];

    [Fact]
    public async Task The_readme_session_survives_removal_of_the_first_leader_without_data_loss()
    {
        using CancellationTokenSource bound = HangLimit.Start();
        using var session = new PageSession();
        Array.ForEach(Session, typed => session.Type(new PageCommand(typed, "")));
        Expect(
            "graft query --cluster 127.0.0.1:8081 \"SELECT * FROM users;\" 2>/dev/null",
            "NAME\nturing\nhamilton\nritchie\n"
        );
        Expect("graft leader --cluster 127.0.0.1:8081 | grep -o 127.0.0.1:8080", "127.0.0.1:8080\n");
        Expect("graft stop 127.0.0.1:8080 --cluster 127.0.0.1:8080", "removed node-a96fa5 from the cluster\n");

        Expect("graft leader --cluster 127.0.0.1:8082 | grep -vc 127.0.0.1:8080", "1\n");
        Expect(
            "graft command --cluster 127.0.0.1:8082 \"INSERT INTO users (name) VALUES ('lovelace')\" | grep -o "
                + "'1 row changed'",
            "1 row changed\n"
        );
        Expect(
            "graft query --cluster 127.0.0.1:8081 --json \"SELECT name FROM users\" | grep -o '\"rows\":[^}]*]]'",
            "\"rows\":[[\"turing\"],[\"hamilton\"],[\"ritchie\"],[\"lovelace\"]]\n"
        );

        await session.AssertAsync(bound.Token);

        void Expect(string typed, string shown) => session.Type(new PageCommand(typed, shown));
    }
}
