using System.Text;
using Graft.Network;
using Graft.Server;

namespace Graft.Cli.Tests;

/// <summary>Tests how a command obtains its credentials, and the errors for invalid ones.</summary>
public sealed class LoginTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("are mutually exclusive", "status", "--user", "ada", "--token-file", "x")]
    [InlineData("can't read the file 'there/is/none'", "status", "--token-file", "there/is/none")]
    [InlineData("the token is not a valid Graft token", "status", "--token", "secret")]
    [InlineData("--user ada requires a password", "status", "--user", "ada")]
    [InlineData("--key requires --cert", "status", "--key", "x.key")]
    [InlineData("unknown permission 'wirte'", "user", "add", "ada", "wirte")]
    [InlineData("contains a comma", "user", "add", "ada", "read:t,write:t")]
    [InlineData("contains a comma", "user", "add", "ada", "read:t,", "write:t")]
    [InlineData("without colons", "user", "add", "a:b")]
    [InlineData("a new password is required", "user", "add", "ada")]
    [InlineData("--expires: expected a duration such as 12h or 30d", "token", "create", "ada", "--expires", "soon")]
    [InlineData("--advertise HOST:8080", "start", "0.0.0.0:8080", "--allow-anonymous", "--allow-no-tls")]
    [InlineData("but TLS is off", "start", "0.0.0.0:8080", "--allow-anonymous")]
    [InlineData("authentication is off", "start", "0.0.0.0:8080", "--allow-no-tls")]
    [InlineData("use --secret-file FILE to require authentication", "start", "0.0.0.0:8080")]
    [InlineData("uses TLS requires a certificate", "start", "127.0.0.1:0", "--ca", "ca.pem")]
    [InlineData("--allow-plain requires --cert", "start", "127.0.0.1:0", "--allow-plain")]
    [InlineData(
        "--require-cert and --allow-plain can't be used together",
        "start",
        "127.0.0.1:0",
        "--allow-plain",
        "--require-cert",
        "--cert",
        "x.pem",
        "--ca",
        "x.pem"
    )]
    [InlineData("--require-cert requires --ca", "start", "127.0.0.1:0", "--require-cert", "--cert", "x.pem")]
    public async Task Invalid_security_options_are_rejected_before_connecting(string expected, params string[] typed)
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(2, typed);

        Assert.Contains(expected, graft.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_token_on_the_command_line_is_accepted_with_a_warning()
    {
        (string token, _, _) = Credential.NewToken();

        TestTerminal graft = await new TestTerminal().ExpectAsync(
            3,
            "status",
            "-c",
            "127.0.0.1:1",
            "--timeout",
            "50ms",
            "--token",
            token
        );

        Assert.StartsWith(
            "warning: a token on the command line is visible to other users",
            graft.Error,
            StringComparison.Ordinal
        );
        Assert.DoesNotContain(token, graft.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_that_uses_HTTP_logs_in_with_the_clusters_secret()
    {
        string directory = Directory.CreateTempSubdirectory("graft-cli-").FullName;
        try
        {
            await File.WriteAllTextAsync(_file, new string('s', 32), TestContext.Current.CancellationToken);
            await using GraftServer server = await GraftServer.StartAsync(
                new ServerOptions
                {
                    DataDirectory = directory,
                    Listen = new NodeAddress("127.0.0.1", 0),
                    Found = true,
                    SecretFile = _file,
                    ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
                },
                TestContext.Current.CancellationToken
            );

            await new TestTerminal().ExpectAsync(
                0,
                "log",
                "show",
                "1",
                "--secret-file",
                _file,
                "-c",
                server.Address.ToString()
            );
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    public void Users_in_an_rqlite_auth_file_get_equivalent_permissions()
    {
        AuthFile file = AuthFile.Read(
            """
            [{"username":"bob","password":"secret1","perms":["all"]},
             {"username":"mary","password":"secret2","perms":["query","status"]},
             {"username":"app","password":"secret3","perms":["execute"]},
             {"username":"watch","password":"secret4","perms":["status","ready"]},
             {"username":"*","perms":["ready"]}]
            """
        );

        Assert.Equal(
            ["bob: admin", "mary: read", "app: read, write", "watch: "],
            file.Users.Select(static user => $"{user.Name}: {user.Rights}")
        );
        Assert.StartsWith("*", Assert.Single(file.Omitted), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("join")]
    [InlineData("join-read-only")]
    [InlineData("remove")]
    [InlineData("leader-ops")]
    [InlineData("snapshot")]
    public void An_rqlite_permission_to_manage_the_cluster_makes_no_administrator(string permission)
    {
        AuthFile file = AuthFile.Read(
            $$"""[{"Username":"op","password":"secret1","perms":["{{permission}}","query"]}]"""
        );

        Assert.Equal("read", Assert.Single(file.Users).Rights.ToString());
        Assert.Contains($"no permission like {permission};", Assert.Single(file.Omitted), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{}", "the file must contain a list of users")]
    [InlineData("[\nsecret", "line 2 is not valid JSON")]
    [InlineData("[1]", "entry 1 must be an object")]
    [InlineData("""[{"name":"bob"}]""", "entry 1 has no \"username\"")]
    [InlineData("""[{"username":"bob","password":1}]""", "the \"password\" of entry 1 must be a string")]
    [InlineData("""[{"username":"b","password":"p","perms":"all"}]""", "the \"perms\" of entry 1 must be a list")]
    public void An_invalid_auth_file_is_refused_with_its_cause(string text, string cause) =>
        Assert.Equal(cause, Assert.Throws<FailureException>(() => AuthFile.Read(text)).Failure.Facts[0]);

    [Fact]
    public void A_file_s_first_line_that_is_no_comment_is_the_secret()
    {
        File.WriteAllText(_file, "# of the cluster\n\n  *\n  abc def \nold\n");

        Assert.Equal("abc def", SecretText.ReadFile(_file));
        Assert.True(SecretText.HasWildcard(_file));
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    public void A_password_file_is_read_as_its_byte_order_mark_says(string encoding)
    {
        File.WriteAllText(_file, "Müller€\r\n", Encoding.GetEncoding(encoding));

        Assert.Equal("Müller€", SecretText.ReadFile(_file));
    }

    [Theory]
    [InlineData("#7Tq-example\n", "#7Tq-example", null)]
    [InlineData("\nx7Tq example\r\nlogin: noted\r\n", "x7Tq example", null)]
    [InlineData("# ada\nx7Tq-example\n", "x7Tq-example", "could be a comment or the password")]
    [InlineData("x7Tq-example \r\n", "x7Tq-example", "starts or ends with whitespace")]
    public void An_ambiguous_password_file_still_logs_in_but_sets_no_password(
        string text,
        string password,
        string? problem
    )
    {
        File.WriteAllText(_file, text);
        var graft = new TestTerminal();

        Assert.Equal(password, SecretText.ReadPassword(graft.Terminal, _file, isNew: false));

        if (problem is null)
        {
            Assert.Equal(password, SecretText.ReadPassword(graft.Terminal, _file, isNew: true));
            Assert.Empty(graft.Error);
            return;
        }

        Assert.Contains(problem, graft.Error, StringComparison.Ordinal);
        Assert.Contains(
            problem,
            Assert
                .Throws<FailureException>(() => SecretText.ReadPassword(graft.Terminal, _file, isNew: true))
                .Failure.Message,
            StringComparison.Ordinal
        );
    }

    /// <summary>Otherwise Müller and Möller would decode to the same password.</summary>
    [Theory]
    [InlineData(new byte[] { (byte)'M', 0xFC, (byte)'l', (byte)'l', (byte)'e', (byte)'r' }, "UTF-8")]
    [InlineData(new byte[] { (byte)'M', (byte)'r', 0xC3 }, "UTF-8")]
    [InlineData(new byte[] { 0xFF, 0xFE, (byte)'M', 0, 0, 0xD8, (byte)'r', 0 }, "UTF-16")]
    public async Task A_password_whose_letters_cannot_be_read_is_refused(byte[] bytes, string expected)
    {
        await File.WriteAllBytesAsync(_file, bytes, TestContext.Current.CancellationToken);

        TestTerminal graft = await new TestTerminal().ExpectAsync(
            2,
            "user",
            "add",
            "ada",
            "--new-password-file",
            _file
        );

        Assert.Contains(_file, graft.Error, StringComparison.Ordinal);
        Assert.Contains($"is not valid {expected}; save the file as UTF-8", graft.Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GRAFT_PASSWORD", "--user", "ada", "status")]
    [InlineData("GRAFT_NEW_PASSWORD", "user", "add", "ada")]
    public async Task A_password_variable_with_invalid_UTF_8_is_rejected(string variable, params string[] typed)
    {
        var terminal = new TestTerminal { Variables = { [variable] = "M\uFFFDller" } };

        TestTerminal graft = await terminal.ExpectAsync(2, typed);

        Assert.Contains($"{variable} is not valid UTF-8", graft.Error, StringComparison.Ordinal);
    }
}
