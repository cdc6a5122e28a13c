using Graft.Server;

namespace Graft.Cli.Tests;

public sealed class ConfigTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("graft-home-").FullName;

    private static string ShownUserFile => Path.Join("~", ".config", "graft", "config.yml");

    private string UserFile => Path.Join(_home, ".config", "graft", "config.yml");

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Theory]
    [InlineData("start")]
    [InlineData("sql")]
    public void A_call_to_another_member_uses_the_file_that_the_config_flag_names(string command)
    {
        string path = Path.Join(_home, "node.yml");
        File.WriteAllText(path, "tls: true\n");
        Invocation run = GraftProgram.Read([command, "--config", path], new TestTerminal().Terminal);

        Assert.NotNull(run.ForTarget("127.0.0.1:1", isSameCluster: true).Tls);
    }

    // A file is empty while it is rewritten, and a pipe is empty once it has been read. A joining node that lost its
    // TLS settings in this way would retry forever.
    [Fact]
    public async Task A_command_keeps_its_settings_for_the_cluster_if_the_file_changes()
    {
        string path = Path.Join(_home, "node.yml");
        await File.WriteAllTextAsync(path, "tls: true\n", TestContext.Current.CancellationToken);
        Invocation run = GraftProgram.Read(["start", "--config", path], new TestTerminal().Terminal);

        await File.WriteAllTextAsync(path, "", TestContext.Current.CancellationToken);
        Assert.NotNull(run.ForTarget("127.0.0.1:1", isSameCluster: true).Tls);

        File.Delete(path);
        Assert.Equal(0, await run.RunOtherAsync(["help", "status"], TextWriter.Null));
    }

    [Theory]
    [InlineData("true True TRUE yes Yes YES y Y on On ON", "1")]
    [InlineData("false False FALSE no No NO n N off Off OFF", "0")]
    public void Every_YAML_boolean_is_accepted(string words, string expected) =>
        Assert.All(words.Split(' '), word =>
            Assert.Equal(expected, ConfigFile.Parse($"tls: {word}", "f.yml").Values["tls"].Value)
        );

    [Theory]
    [InlineData("tls:", "f.yml:1: tls: expected true or false, found ''")]
    [InlineData("timeot: 5s", "unknown setting 'timeot'", "did you mean: timeout")]
    [InlineData("election_timeout: 5s", "unknown setting 'election_timeout'", "did you mean: election-timeout")]
    [InlineData("\n\ntls: maybe", "f.yml:3: tls: expected true or false, found 'maybe'")]
    [InlineData(
        "token: abc",
        "secrets are not allowed in a configuration file; put the secret in a separate file and set 'token-file'"
    )]
    [InlineData(
        "timeouts:\n  election: soon",
        "f.yml:2: timeouts.election: expected a positive number of milliseconds, found 'soon'"
    )]
    [InlineData("timeouts:\n  electoin: 5", "unknown setting 'timeouts.electoin'", "did you mean: timeouts.election")]
    [InlineData("election-timeout: 1s\ntimeouts:\n  election: 5", "f.yml:3: 'election-timeout' is set more than once")]
    [InlineData("contexts: prod", "contexts: expected an indented mapping")]
    [InlineData("contexts:\n  prod:\n    output: json", "f.yml:3: unknown setting 'output'")]
    [InlineData("- a\n- b", "expected a mapping of settings, such as 'timeout: 5s'")]
    [InlineData("timeout: [", "invalid YAML")]
    [InlineData("timeout: 1s\ntimeout: 2s", "invalid YAML", "uplicate")]
    public void An_invalid_line_is_rejected_with_its_location(string text, params string[] expected)
    {
        Failure refused = Assert.Throws<FailureException>(() => ConfigFile.Parse(text, "f.yml")).Failure;

        Assert.Equal(FailureCode.Usage, refused.Code);
        Assert.StartsWith("f.yml:", refused.Message, StringComparison.Ordinal);
        Assert.All(expected, part =>
            Assert.Contains(part, $"{refused.Message}\n{string.Join('\n', refused.Facts)}", StringComparison.Ordinal)
        );
    }

    [Fact]
    public void The_file_of_the_go_implementation_is_read()
    {
        ConfigFile file = ConfigFile.Parse("fsm: conf/fsm.py\ntimeouts:\n  election: 300\n  heartbeat: 30\n", "f.yml");

        Assert.Equal(new FoundSetting("conf/fsm.py", "f.yml:1"), file.Values["fsm"]);
        Assert.Equal(new FoundSetting("300ms", "f.yml:3"), file.Values["election-timeout"]);
    }

    [Fact]
    public void An_empty_file_has_no_settings() => Assert.Empty(ConfigFile.Parse("# timeout: 5s\n", "f.yml").Values);

    [Fact]
    public async Task Precedence_is_flag_then_variable_then_file_then_default()
    {
        Write("timeout: 7s\noutput: csv\n");

        Assert.Equal(
            $"key,value,source\r\ntimeout,7s,{ShownUserFile}:1\r\n",
            Lines(await RunAsync(0, [], "config", "explain"), "timeout")
        );
        Assert.Equal(
            "key,value,source\r\ntimeout,8s,GRAFT_TIMEOUT\r\n",
            Lines(await RunAsync(0, [("GRAFT_TIMEOUT", "8s")], "config", "explain"), "timeout")
        );
        Assert.Equal(
            "key,value,source\r\ntimeout,9s,--timeout\r\n",
            Lines(await RunAsync(0, [("GRAFT_TIMEOUT", "8s")], "config", "explain", "--timeout", "9s"), "timeout")
        );
        Assert.Equal(
            "key,value,source\r\ntimeout,5s,default\r\n",
            Lines(await RunAsync(0, [("GRAFT_CONFIG", "none")], "config", "explain", "--csv"), "timeout")
        );
    }

    [Fact]
    public async Task An_invalid_value_is_reported_with_its_line()
    {
        Write("# mine\ntimeout: soon\n");
        Assert.Contains(
            $"{ShownUserFile}:2: expected a duration",
            (await RunAsync(2, [], "status")).Error,
            StringComparison.Ordinal
        );

        string other = Path.Join(_home, "other.yml");
        await File.WriteAllTextAsync(other, "cluster: nowhere\n", TestContext.Current.CancellationToken);
        Assert.Contains(
            $"{Path.Join("~", "other.yml")}:1: expected <host>:<port>",
            (await RunAsync(2, [], "status", "--config", other)).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "can't read the configuration file",
            (await RunAsync(2, [], "status", "--config", other + "x")).Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_context_ties_its_credentials_to_its_cluster()
    {
        Write(
            "context: prod\nuser: everybody\ncontexts:\n  prod:\n    cluster: "
                + "10.0.0.1:8080,10.0.0.2:8080\n    user: ada\n  test:\n    cluster: 10.9.0.1:8080\n"
        );

        Assert.Equal(("10.0.0.1:8080,10.0.0.2:8080", "ada"), Whom());
        Assert.Equal(("10.9.0.1:8080", null), Whom([], "--context", "test"));

        // The context's credentials are sent only to members that it lists. Any other address may belong to another
        // cluster.
        Assert.Equal("ada", Whom([], "-c", "10.0.0.2:8080").User);
        Assert.Equal("everybody", Whom([], "-c", "10.0.0.3:8080").User);
        Assert.Equal("everybody", Whom([("GRAFT_CLUSTER", "10.0.0.3:8080")]).User);
        Assert.Equal("ada", Whom([], "-c", "10.0.0.3:8080", "--context", "prod").User);

        // A command-line flag takes precedence over environment variables.
        Assert.Equal(
            ("10.9.0.1:8080", null),
            Whom([("GRAFT_CLUSTER", "10.0.0.1:8080"), ("GRAFT_USER", "eve")], "--context", "test")
        );
        Assert.Contains(
            "context 'prd' not found",
            (await RunAsync(2, [], "status", "--context", "prd")).Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Credentials_from_different_sources_are_not_combined()
    {
        Write("user: ada\n");

        Settings settings = SettingsOf([("GRAFT_TOKEN", "t")]);

        Assert.Equal("t", settings.Find(SettingCatalog.Token)?.Value);
        Assert.Null(settings.Find(SettingCatalog.User));
    }

    [Fact]
    public async Task Editing_contexts_preserves_the_rest_of_the_file()
    {
        Write("# mine\ntimeout: 7s   # long\n");
        await RunAsync(0, [], "config", "set-context", "prod", "-c", "10.0.0.1:8080", "--user", "ada");
        await RunAsync(0, [], "config", "set-context", "test", "-c", "10.9.0.1:8080", "--tls");
        await RunAsync(0, [], "config", "use-context", "prod");
        TestTerminal dry = await RunAsync(0, [], "config", "use-context", "test", "--dry-run");
        Assert.Contains("context: test", dry.Out, StringComparison.Ordinal);
        await RunAsync(0, [], "config", "set-context", "prod", "--token-file", "/t");

        // The path is made absolute, and YAML needs quotes and escapes for a Windows path.
        string tokenFile = OperatingSystem.IsWindows() ? $@"""{Path.GetFullPath("/")}\t""" : "/t";
        Assert.Equal(
            $"""
            # mine
            timeout: 7s   # long
            contexts:
              prod:
                cluster: 10.0.0.1:8080
                token-file: {tokenFile}
              test:
                cluster: 10.9.0.1:8080
                tls: true
            context: prod

            """,
            await File.ReadAllTextAsync(UserFile, TestContext.Current.CancellationToken)
        );
        Assert.Contains("prod *", (await RunAsync(0, [], "config", "use-context")).Out, StringComparison.Ordinal);
        Assert.Contains(
            "contexts: prod, test",
            (await RunAsync(2, [], "config", "use-context", "prd")).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "nothing to save",
            (await RunAsync(2, [], "config", "set-context", "x")).Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_context_is_not_saved_while_configuration_files_are_off()
    {
        TestTerminal refused = await RunAsync(2, [("GRAFT_CONFIG", "none")], "config", "set-context", "x", "--tls");

        Assert.Contains("turns configuration files off", refused.Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a b")]
    [InlineData("true")]
    [InlineData("\"quoted\" \\ back")]
    [InlineData("#x")]
    [InlineData("a: b")]
    [InlineData("x:")]
    [InlineData("[::1]:8080")]
    public void Whatever_is_saved_is_read_back(string value)
    {
        string text = ContextEditor.Set(
            ContextEditor.Set("", "a", [new("user", "old")]),
            "a",
            [new("user", value), new("cluster", value)]
        );

        ConfigFile file = ConfigFile.Parse(text, "f.yml");

        Assert.Equal(value, file.Contexts["a"]["user"].Value);
        Assert.Equal(value, file.Contexts["a"]["cluster"].Value);
    }

    [Fact]
    public async Task A_secret_is_never_shown()
    {
        foreach (
            string[] typed in new string[][]
            {
                ["config", "explain"],
                ["config", "explain", "token"],
                ["config", "explain", "--json"],
                ["config", "show"],
            }
        )
        {
            Assert.DoesNotContain(
                "hush",
                (await RunAsync(0, [("GRAFT_TOKEN", "hush"), ("GRAFT_PASSWORD", "hush")], typed)).Out,
                StringComparison.Ordinal
            );
        }
    }

    [Theory]
    [InlineData("archive", "AccountName=a;AccountKey=hush")]
    [InlineData("archive", "azure://account/container?sv=1&sig=hush")]
    [InlineData("archive", "s3://key:hush@bucket/prefix")]
    [InlineData("archive-key", "hushhushhushhushhushhushhushhush")]
    public async Task A_misplaced_secret_is_masked_in_the_settings(string key, string value)
    {
        string file = Path.Join(_home, "node.yml");
        await File.WriteAllTextAsync(file, $"{key}: '{value}'\n", TestContext.Current.CancellationToken);

        foreach (string typed in (string[])["show", "show --node --json", "explain", $"explain {key}"])
        {
            // The variable overrides the file's key, which would otherwise be rejected.
            TestTerminal graft = await RunAsync(
                0,
                [("GRAFT_ARCHIVE_KEY", "key")],
                ["config", .. typed.Split(' '), "--config", file]
            );

            Assert.Contains(key, graft.Out, StringComparison.Ordinal);
            Assert.DoesNotContain("hush", graft.Out + graft.Error, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_file_that_init_writes_is_one_that_a_node_reads()
    {
        TestAuthority.RequireKeyGeneration();
        string place = Path.Join(_home, "node");
        TestTerminal dry = await RunAsync(0, [], "init", place, "--secret", "--dry-run");
        Assert.False(Directory.Exists(place));
        await RunAsync(0, [], "init", place, "--secret", "--cert", "localhost,127.0.0.1");

        string text = await File.ReadAllTextAsync(Path.Join(place, "graft.yml"), TestContext.Current.CancellationToken);
        Dictionary<string, FoundSetting> values = ConfigFile.Parse(text, "graft.yml").Values;
        Assert.Equal(["secret-file", "ca", "cert", "key"], values.Keys);
        Assert.All(text.Split('\n').Where(static line => line.StartsWith('#')), static line =>
            Assert.InRange(line.Length, 0, 80)
        );

        // Paths are absolute, because relative ones would be resolved against each command's working directory.
        Assert.Equal(
            [
                Path.Join(place, "secret"),
                Path.Join(place, "ca.pem"),
                Path.Join(place, "node.pem"),
                Path.Join(place, "node-key.pem"),
            ],
            values.Values.Select(static each => each.Value)
        );
        Assert.StartsWith("# Settings for a node", dry.Out, StringComparison.Ordinal);

        // Each commented-out line must be a valid setting.
        string all = string.Join(
            '\n',
            text.Split('\n')
                .Where(static line => line.StartsWith('#') && !line.StartsWith("# ", StringComparison.Ordinal))
                .Select(static line => line[1..])
        );
        Assert.Equal(
            SettingCatalog.All.Count(static setting => setting.Use.HasFlag(SettingUse.Nodes)) - 4,
            ConfigFile.Parse(all, "graft.yml").Values.Count
        );

        string secret = await File.ReadAllTextAsync(Path.Join(place, "secret"), TestContext.Current.CancellationToken);
        Assert.Contains("already", (await RunAsync(6, [], "init", place)).Error, StringComparison.Ordinal);
        await RunAsync(0, [], "init", place, "--secret", "--cert", "db2.example", "--force");
        Assert.Equal(
            secret,
            await File.ReadAllTextAsync(Path.Join(place, "secret"), TestContext.Current.CancellationToken)
        );
        File.Delete(Path.Join(place, "ca-key.pem"));
        Assert.Contains(
            "must both exist, but one is missing",
            (await RunAsync(6, [], "init", place, "--cert", "x", "--force")).Talk,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Init_follows_no_symlinks_and_makes_secrets_owner_only()
    {
        if (OperatingSystem.IsWindows())
        {
            Assert.Skip("Links and modes are Unix's.");
            return;
        }

        string place = Path.Join(_home, "shared");
        string elsewhere = Path.Join(_home, "elsewhere");
        Directory.CreateDirectory(place);
        await File.WriteAllTextAsync(elsewhere, "mine", TestContext.Current.CancellationToken);

        // Put symlinks at the predictable temporary names first, and later at the file itself.
        File.CreateSymbolicLink(Path.Join(place, "secret.partial"), elsewhere);
        File.CreateSymbolicLink(Path.Join(place, "graft.yml.partial"), elsewhere);
        await RunAsync(0, [], "init", place, "--secret", "--cert", "localhost");

        Assert.Equal("mine", await File.ReadAllTextAsync(elsewhere, TestContext.Current.CancellationToken));
        foreach (string name in (string[])["secret", "ca-key.pem", "node-key.pem"])
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Path.Join(place, name)));
        }

        // A copy from another machine may have these permissions.
        File.SetUnixFileMode(
            Path.Join(place, "secret"),
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.OtherRead
        );
        Assert.Contains(
            "access is now restricted to the owner",
            (await RunAsync(0, [], "init", place, "--secret", "--force")).Error,
            StringComparison.Ordinal
        );
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Path.Join(place, "secret")));

        File.Delete(Path.Join(place, "secret"));
        File.CreateSymbolicLink(Path.Join(place, "secret"), elsewhere);
        Assert.Contains(
            "is a symbolic link",
            (await RunAsync(6, [], "init", place, "--secret", "--force")).Error,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("")]
    [InlineData("shop")]
    public void An_empty_or_hidden_database_variable_does_not_select_the_default_database(string name)
    {
        string path = Path.Join(_home, "client.yml");
        File.WriteAllText(path, "contexts:\n  prod:\n    cluster: 127.0.0.1:1\n");
        var terminal = new TestTerminal { Variables = { ["GRAFT_DATABASE"] = name } };

        FailureException refused = Assert.Throws<FailureException>(() =>
            GraftProgram.Read(["sql", "--config", path, "--context", "prod"], terminal.Terminal)
        );

        Assert.StartsWith("GRAFT_DATABASE", refused.Failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("sql", "database:\n")]
    [InlineData("doctor", "database: ''\n")]
    [InlineData("sql", "context: prod\ncontexts:\n  prod:\n    database: ''\n")]
    public void An_empty_database_in_a_file_does_not_select_the_default_database(string command, string text)
    {
        string path = Path.Join(_home, "client.yml");
        File.WriteAllText(path, text);

        FailureException refused = Assert.Throws<FailureException>(() =>
            GraftProgram.Read([command, "--config", path], new TestTerminal().Terminal)
        );

        Assert.Contains(": database: expected a name", refused.Failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Suggested_commands_repeat_the_context_and_its_file()
    {
        string path = Path.Join(_home, "client.yml");
        File.WriteAllText(path, "contexts:\n  prod:\n    cluster: a:1,b:2\n");

        Invocation run = GraftProgram.Read(["sql", "--config", path, "--context", "prod"], new TestTerminal().Terminal);

        Assert.Equal($" --context prod --config {ShellWord.Of(path)}", run.Seeds.CommandSuffix);
    }

    [Fact]
    public void Opening_another_address_keeps_the_database_of_the_context()
    {
        string path = Path.Join(_home, "client.yml");
        File.WriteAllText(path, "contexts:\n  prod:\n    cluster: 127.0.0.1:1\n    database: shop\n");
        Invocation run = GraftProgram.Read(["sql", "--config", path, "--context", "prod"], new TestTerminal().Terminal);

        Assert.Equal("shop", run.ForTarget("127.0.0.1:2", isSameCluster: false).Database);
    }

    [Fact]
    public void A_node_uses_environment_variables_unless_flags_override_them()
    {
        ServerOptions start = Start([
            ("GRAFT_LISTEN", "127.0.0.1:9001"),
            ("GRAFT_DATA", "d"),
            ("GRAFT_NODE_NAME", "n7"),
            ("GRAFT_ELECTION_TIMEOUT", "300ms"),
            ("GRAFT_ALLOW_ANONYMOUS", "1"),
        ]);
        Assert.Equal(
            ("127.0.0.1:9001", "d", "n7", 300.0, true),
            (
                start.Listen.ToString(),
                start.DataDirectory,
                start.Name,
                StartTests.NodeOf(start).ElectionTimeout.TotalMilliseconds,
                start.AllowAnonymousBeyondLoopback
            )
        );

        start = Start(
            [("GRAFT_LISTEN", "127.0.0.1:9001"), ("GRAFT_DATA", "d"), ("GRAFT_ALLOW_ANONYMOUS", "1")],
            "127.0.0.1:9002",
            "--data",
            "e",
            "--allow-anonymous",
            "false"
        );
        Assert.Equal(
            ("127.0.0.1:9002", "e", false),
            (start.Listen.ToString(), start.DataDirectory, start.AllowAnonymousBeyondLoopback)
        );
    }

    private ServerOptions Start((string, string)[] variables, params string[] typed)
    {
        var globals = new Globals();
        Terminal terminal = New(variables).Terminal;
        return StartVerb
            .Read(new Invocation(GraftTree.Build(globals, terminal).Parse(["start", .. typed]), globals, terminal))
            .Server;
    }

    private (string? Cluster, string? User) Whom((string, string)[]? variables = null, params string[] typed)
    {
        Settings settings = SettingsOf(variables ?? [], typed);
        return (settings.Find(SettingCatalog.Cluster)?.Value, settings.Find(SettingCatalog.User)?.Value);
    }

    private Settings SettingsOf((string, string)[] variables, params string[] typed)
    {
        var globals = new Globals();
        Terminal terminal = New(variables).Terminal;
        return Settings.Of(
            GraftTree.Build(globals, terminal).Parse(["status", .. typed]),
            globals,
            terminal,
            SettingUse.Commands
        );
    }

    private TestTerminal New((string Name, string Value)[] variables)
    {
        var graft = new TestTerminal { Variables = { ["HOME"] = _home } };
        foreach ((string name, string value) in variables)
        {
            graft.Variables[name] = value;
        }

        return graft;
    }

    private Task<TestTerminal> RunAsync(int code, (string, string)[] variables, params string[] typed) =>
        New(variables).ExpectAsync(code, typed);

    private void Write(string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(UserFile)!);
        File.WriteAllText(UserFile, text);
    }

    private static string Lines(TestTerminal graft, string key) =>
        string.Concat(
            graft
                .Out.Split("\r\n")
                .Where(line =>
                    line.StartsWith("key,value", StringComparison.Ordinal)
                    || line.StartsWith($"{key},", StringComparison.Ordinal)
                )
                .Select(static line => $"{line}\r\n")
        );
}
