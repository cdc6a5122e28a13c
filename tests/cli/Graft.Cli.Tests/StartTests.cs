using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Graft.Consensus;
using Graft.Network;
using Graft.Server;
using Graft.Server.Tests;
using Microsoft.Extensions.Logging;

namespace Graft.Cli.Tests;

public sealed class StartTests
{
    [Fact]
    public void A_node_that_is_its_own_peer_bootstraps_a_cluster()
    {
        ServerOptions start = Read("start", "127.0.0.1:8081", "-c", "127.0.0.1:8081");

        Assert.True(start.Found);
        Assert.Empty(start.Join);
        Assert.Equal("graft-data/127.0.0.1-8081", start.DataDirectory?.Replace('\\', '/'));
    }

    [Fact]
    public void A_node_with_other_peers_joins_their_cluster()
    {
        ServerOptions start = Read(
            "start",
            "db2.example:8081",
            "-c",
            "db1.example:8080,db2.example:8081,[::1]:7000",
            "--learner",
            "--data",
            "x"
        );

        Assert.False(start.Found);
        Assert.Equal(["db1.example:8080", "[::1]:7000"], start.Join.Select(each => each.ToString()));
        Assert.Equal(MemberKind.Learner, start.JoinAs);
        Assert.Equal("x", start.DataDirectory);
    }

    [Fact]
    public void A_witness_joins_as_a_witness() =>
        Assert.Equal(MemberKind.Witness, Read("start", "c:1", "-c", "a:1,b:1,c:1", "--witness").JoinAs);

    [Fact]
    public void The_witness_flag_is_refused_for_a_member_that_stores_data()
    {
        ServerOptions start = Read("start", "c:1", "-c", "a:1", "--witness");
        var member = new Member(new NodeId(7), MemberRole.Voter);

        RoleFlags.ThrowIfIgnored(start, member with { IsWitness = true });
        FailureException refused = Assert.Throws<FailureException>(() => RoleFlags.ThrowIfIgnored(start, member));

        Assert.Equal(FailureCode.Refused, refused.Failure.Code);
    }

    [Theory]
    // Every node gets the same list. The first node bootstraps once the others have confirmed that they have no data.
    [InlineData(true, "b:1 c:1", "start", "a:1", "-c", "a:1,b:1,c:1")]
    [InlineData(false, "a:1 c:1", "start", "b:1", "-c", "a:1,b:1,c:1")]
    [InlineData(true, "b:1", "start", "a:1", "-c", "b:1,a:1", "--bootstrap")]
    [InlineData(true, "b:1", "start", "0.0.0.0:1", "--advertise", "a:1", "-c", "a:1,b:1", "--bootstrap")]
    [InlineData(true, "b:1", "start", "0.0.0.0:1", "--advertise", "a:1", "-c", "a:1,b:1")]
    [InlineData(false, "a:1", "start", "0.0.0.0:1", "--advertise", "b:1", "-c", "a:1,b:1")]
    [InlineData(false, "", "start", "0.0.0.0:1", "--advertise", "a:1", "-c", "a:1")]
    [InlineData(false, "", "start", "0.0.0.0:1", "--advertise", "127.0.0.1:8080")]
    // The peer belongs to a separate cluster that the user also works with.
    [InlineData(true, "", "start", "a:1", "-c", "b:1", "--bootstrap")]
    // Used for services: the node never bootstraps, whatever peers are listed.
    [InlineData(false, "", "start", "a:1", "-c", "a:1", "--no-bootstrap")]
    [InlineData(false, "b:1", "start", "a:1", "-c", "a:1,b:1", "--no-bootstrap")]
    [InlineData(false, "", "start", "a:1", "--no-bootstrap")]
    public void Flags_determine_bootstrap_and_the_peers_to_contact(bool founds, string asked, params string[] typed)
    {
        ServerOptions start = Read(typed);

        Assert.Equal((founds, asked), (start.Found, string.Join(' ', start.Join)));
    }

    [Theory]
    [InlineData("True", true)]
    [InlineData("yes", true)]
    [InlineData("ON", true)]
    [InlineData("1", true)]
    [InlineData("False", false)]
    [InlineData("0", false)]
    public void Boolean_variables_accept_common_spellings(string written, bool isOn)
    {
        var graft = new TestTerminal { Variables = { ["GRAFT_REQUIRE_CERT"] = written } };

        Assert.Equal(
            isOn,
            StartVerb
                .Read(GraftProgram.Read(["start", "--cert", "node.pem", "--ca", "ca.pem"], graft.Terminal))
                .Server.Tls!.RequiresClientCertificate
        );
    }

    [Theory]
    [InlineData("GRAFT_REQUIRE_CERT", "start", "--cert", "node.pem", "--ca", "ca.pem")]
    [InlineData("GRAFT_ALLOW_ANONYMOUS", "start")]
    [InlineData("GRAFT_ALLOW_NO_TLS", "start")]
    [InlineData("GRAFT_TLS", "status")]
    [InlineData("GRAFT_NO_INPUT", "status")]
    public async Task A_switch_that_is_not_understood_is_refused_and_not_taken_for_off(
        string variable,
        params string[] typed
    )
    {
        var graft = new TestTerminal { Variables = { [variable] = "sure" } };

        Assert.Contains(
            $"{variable}: expected true or false, found 'sure'",
            (await graft.ExpectAsync(2, typed)).Talk,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_node_waits_for_a_name_that_does_not_resolve_yet_and_for_an_address_that_the_machine_lacks()
    {
        // Reserved for documentation (RFC 5737), so no machine has it.
        IPAddress elsewhere = IPAddress.Parse("198.51.100.1");
        Queue<Func<IPAddress>> answers = new([Unknown, Unknown, () => elsewhere, () => IPAddress.Loopback]);
        var graft = new TestTerminal();
        Terminal terminal = graft.Terminal with { Time = new HastyClock() };

        await ListenAddress.WaitAsync(
            GraftProgram.Read(["start", "db1:8080"], terminal),
            new NodeAddress("db1", 8080),
            (_, _) => new(answers.Dequeue()()),
            TestContext.Current.CancellationToken
        );

        Assert.Empty(answers);
        Assert.Matches(
            "^waiting for db1:8080: the name db1 doesn't resolve yet \\(.*\\)\nwaiting for db1:8080: "
                + "this machine doesn't have the address 198.51.100.1 yet\n$",
            graft.Error
        );

        static IPAddress Unknown() => throw new SocketException((int)SocketError.HostNotFound);
    }

    [Fact]
    public void By_default_the_first_node_bootstraps_and_the_second_joins_it()
    {
        Assert.True(Read("start").Found);
        Assert.True(Read("start", "127.0.0.1:8080").Found);
        Assert.Equal([NodeAddress.Parse("127.0.0.1:8080")], Read("start", "127.0.0.1:8081").Join);
    }

    [Fact]
    public void Explicit_flags_override_the_defaults()
    {
        Assert.True(Read("start", "127.0.0.1:0", "--bootstrap").Found);
        Assert.Equal(
            TimeSpan.FromMilliseconds(300),
            NodeOf(Read("start", "--election-timeout", "300ms")).ElectionTimeout
        );
        Assert.Equal(7, NodeOf(Read("start", "--leader-priority", "7")).LeaderPriority);
        Assert.Equal("10.0.0.1:8080", Read("start", "--advertise", "10.0.0.1:8080").Advertised.ToString());
    }

    [Theory]
    [InlineData("libsqlite3.so.0", "libsqlite3.so.0")]
    [InlineData("bundled", null)]
    public void The_sqlite_flag_selects_the_library(string typed, string? library)
    {
        Assert.Equal(library, Read("start", "--sqlite", typed).SqliteLibrary);
        Assert.Null(Read("start").SqliteLibrary);
    }

    [Fact]
    public void The_foreign_keys_flag_is_optional()
    {
        Assert.Null(StartVerb.ReadKeys(Parse("start")));
        Assert.False(StartVerb.ReadKeys(Parse("start", "--foreign-keys", "off")));
        Assert.True(StartVerb.ReadKeys(Parse("start", "--foreign-keys", "on")));
    }

    [Fact]
    public void The_time_zone_flag_is_optional()
    {
        Assert.Null(Read("start").TimeZone);
        Assert.Equal("+05:30", Read("start", "--time-zone", "+05:30").TimeZone?.Name);
    }

    [Theory]
    [InlineData("nowhere")]
    [InlineData("127.0.0.1:99999")]
    public async Task An_invalid_listen_address_is_a_usage_error(string address)
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(2, "start", address);

        Assert.Contains(address, graft.Error, StringComparison.Ordinal);
        Assert.Empty(graft.Out);
    }

    [Theory]
    [InlineData("expected trace, debug, info, warn, error, none, found 'loud'", "start", "--log-level", "loud")]
    [InlineData("--log-format: expected text or json, found 'xml'", "start", "--log-format", "xml")]
    [InlineData("--foreign-keys: expected on or off, found 'maybe'", "start", "--foreign-keys", "maybe")]
    [InlineData("--time-zone: unknown time zone 'Mars'", "start", "--time-zone", "Mars")]
    [InlineData("--time-zone: invalid time zone rule 'CET-1CEST'", "start", "--time-zone", "CET-1CEST")]
    [InlineData("--election-timeout: expected a duration", "start", "--election-timeout", "300")]
    [InlineData("--leader-priority: expected a number from 0 to 1000", "start", "--leader-priority", "1001")]
    [InlineData("--advertise: expected <host>:<port>", "start", "--advertise", "here")]
    [InlineData(
        "--name: expected 1 to 63 letters, digits, dots, hyphens or underscores, found 'a b'",
        "start",
        "--name",
        "a b"
    )]
    [InlineData(
        "--election-timeout: expected a duration from 50 ms to 1 min, found 1 ms",
        "start",
        "--election-timeout",
        "1ms"
    )]
    [InlineData("secret file 'nowhere' does not exist", "start", "--secret-file", "nowhere")]
    [InlineData(
        "--bootstrap and --no-bootstrap can't be used together",
        "start",
        "--bootstrap",
        "--no-bootstrap",
        "--data",
        "nowhere"
    )]
    [InlineData(
        "--force-new and --no-bootstrap can't be used together",
        "start",
        "--force-new",
        "--no-bootstrap",
        "--data",
        "nowhere"
    )]
    public async Task A_flag_of_start_that_makes_no_sense_is_refused(string expected, params string[] typed)
    {
        Assert.Contains(expected, (await new TestTerminal().ExpectAsync(2, typed)).Talk, StringComparison.Ordinal);
    }

    [Fact]
    public void A_log_line_has_its_time_level_and_exception()
    {
        var now = new DateTimeOffset(2026, 11, 21, 12, 0, 31, 5, TimeSpan.Zero);

        Assert.Equal(
            "2026-11-21T12:00:31.005Z warn  it is slow",
            LineLogger.Line(now, LogLevel.Warning, "it is slow", null)
        );
        Assert.Equal(
            "2026-11-21T12:00:31.005Z error no. IOException: why",
            LineLogger.Line(now, LogLevel.Error, "no.", new IOException("why"))
        );
        Assert.Equal(
            "2026-11-21T12:00:31.005Z error no: why",
            LineLogger.Line(now, LogLevel.Error, "no: why", new IOException("why"))
        );
        Assert.Equal(
            "2026-11-21T12:00:31.005Z error it said x\n    2026-11-21T12:00:31.005Z fatal evil\\x1b[31m",
            LineLogger.Line(now, LogLevel.Error, "it said x\r\n2026-11-21T12:00:31.005Z fatal evil\u001b[31m", null)
        );
    }

    [Fact]
    public void Web_server_messages_below_warning_are_suppressed()
    {
        var said = new StringWriter();
        using var loggers = new LineLoggerFactory(said, TimeProvider.System, LogLevel.Debug);

        Assert.False(loggers.CreateLogger("Microsoft.AspNetCore.Hosting").IsEnabled(LogLevel.Information));
        Assert.True(loggers.CreateLogger("Microsoft.AspNetCore.Hosting").IsEnabled(LogLevel.Warning));
        Assert.True(loggers.CreateLogger("Graft").IsEnabled(LogLevel.Debug));
        Assert.False(loggers.CreateLogger("Graft").IsEnabled(LogLevel.Trace));
    }

    /// <summary>Returns the node options that ConfigureNode sets, for settings that are not server options.</summary>
    internal static NodeOptions NodeOf(ServerOptions start)
    {
        var node = new NodeOptions();
        start.ConfigureNode!(node);
        return node;
    }

    private static ServerOptions Read(params string[] typed) => StartVerb.Read(Parse(typed)).Server;

    private static Invocation Parse(params string[] typed)
    {
        var globals = new Globals();
        Terminal terminal = new TestTerminal().Terminal;
        ParseResult parsed = GraftTree.Build(globals, terminal).Parse(typed);
        Assert.Empty(parsed.Errors);
        return new Invocation(parsed, globals, terminal);
    }
}
