namespace Graft.Cli.Tests;

/// <summary>Tests that a setting has the effect that its author intended, or is refused.</summary>
public sealed class MisreadSettingTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("graft-settings-").FullName;

    private string Config => Path.Join(_home, "node.yml");

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Theory]
    [InlineData("---\n# Managed\n---\nsecret-file: s\n", "node.yml:4: the settings must be in the file's first YAML")]
    [InlineData("data: d\n---\nsecret-file: s\n", "node.yml:3: the settings must be in the file's first YAML")]
    [InlineData("data: null", "data: YAML's null")]
    [InlineData("allow-host: [a, ~]", "allow-host: YAML's null")]
    [InlineData("data: !env DATA", "data: the YAML tag !env isn't supported")]
    [InlineData("archive: [a, b]", "archive: expected a single value")]
    [InlineData("data: d\0", "line 1 contains a NUL")]
    [InlineData("archive: a\narchive-key:\n", "node.yml:2: archive-key is empty")]
    [InlineData("secret-file: ' '", "secret-file is empty")]
    [InlineData("cluster: []", "cluster is empty")]
    [InlineData("context: a\ncontexts:\n  a:\n    ca:\n", "node.yml:4: ca is empty")]
    [InlineData("data: ${HOME}/graft", "variables aren't expanded")]
    [InlineData("data: '%APPDATA%/graft'", "variables aren't expanded")]
    [InlineData("archive: s3://bucket/$STAGE", "variables aren't expanded, so the value means s3://bucket/$STAGE")]
    [InlineData("data: \"C:\\temp\"", "control character")]
    [InlineData("data: \u00A0/graft", "spaces aren't removed")]
    [InlineData("data: “/graft”", "quotes aren't removed")]
    [InlineData("data: |\n  /graft\n", "control character")]
    [InlineData("secret-file: s\ncontext: a\ncontexts:\n  a:\n    user: u\n", "the node would ignore secret-file")]
    [InlineData("tls: on\ncontext: a\ncontexts:\n  a:\n    cluster: a:1\n", "the node would ignore tls")]
    public void A_node_refuses_a_file_that_it_would_misread(string text, string cause) =>
        Assert.Contains(cause, Refusal(text, ["start"]), StringComparison.Ordinal);

    [Theory]
    [InlineData("data: d\n---\n", "d")]
    [InlineData("---\n# Managed\ndata: d\n...\n---\n# end\n", "d")]
    [InlineData("data: 'null'", "null")]
    [InlineData("data: !!str ./~/graft", "./~/graft")]
    [InlineData("data: '/mnt/c$/100%'\nname:\n", "/mnt/c$/100%")]
    public void An_unambiguous_file_is_read(string text, string data) =>
        Assert.Equal(data, Read(text, ["start"]).Settings.Find(SettingCatalog.Data)?.Value);

    [Theory]
    [InlineData("data: ~/graft")]
    [InlineData("", "--data=~/graft")]
    public void A_tilde_is_refused_with_both_directories(string text, params string[] flags)
    {
        string refusal = Refusal(text, ["start", .. flags]);

        Assert.Contains($"{_home}/graft", refusal, StringComparison.Ordinal);
        Assert.Contains(Path.GetFullPath("~/graft"), refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(nameof(SettingUse.Nodes), "start")]
    [InlineData(nameof(SettingUse.Commands), "status")]
    public void An_empty_variable_of_a_protective_setting_is_refused(string use, string command) =>
        Assert.All(SettingCatalog.ProtectiveFor(Enum.Parse<SettingUse>(use)), setting =>
            Assert.StartsWith(
                $"{setting.Variable}: {setting.Key} is empty",
                Refusal("", [command], (setting.Variable, "")),
                StringComparison.Ordinal
            )
        );

    [Theory]
    [InlineData("start", "--secret-file")]
    [InlineData("start", "--data")]
    [InlineData("status", "--context")]
    public void An_empty_flag_is_refused(string command, string flag) =>
        Assert.Contains("is empty", Refusal("", [command, flag, ""]), StringComparison.Ordinal);

    [Fact]
    public void A_node_that_cannot_bootstrap_starts_with_an_empty_cluster() =>
        Assert.True(Read("", ["start", "--no-bootstrap"], ("GRAFT_CLUSTER", "")).Seeds.IsDefault);

    [Fact]
    public void An_empty_context_variable_does_not_select_the_default_context()
    {
        const string Contexts = "context: live\ncontexts:\n  live:\n    cluster: a:1\n";
        (string, string) empty = ("GRAFT_CONTEXT", "");

        Assert.StartsWith("GRAFT_CONTEXT: the value", Refusal(Contexts, ["status"], empty), StringComparison.Ordinal);
        Assert.Equal("live", Read(Contexts, ["status", "--context", "live"], empty).Settings.Context?.Value);
        Assert.Null(Read(Contexts, ["status", "-c", "b:1"], empty).Settings.Context);
    }

    [Theory]
    [InlineData("timeout: 1s", null, true)]
    [InlineData("timeout: 1s", "timeout: 2s", true)]
    [InlineData("timeout: 1s", "timeout: 1s", false)]
    [InlineData("kind: ConfigMap\ndata: d", null, false)]
    public void Settings_in_a_file_that_ends_with_yaml_are_not_ignored(string yaml, string? yml, bool isRefused)
    {
        string directory = Directory.CreateDirectory(Path.Join(_home, "graft")).FullName;
        File.WriteAllText(Path.Join(directory, "config.yaml"), yaml);
        if (yml is not null)
        {
            File.WriteAllText(Path.Join(directory, "config.yml"), yml);
        }

        var graft = new TestTerminal { Variables = { ["XDG_CONFIG_HOME"] = _home, ["GRAFT_CONFIG"] = "" } };

        Exception? refused = Record.Exception(() => GraftProgram.Read(["status"], graft.Terminal));

        Assert.Equal(isRefused, refused is not null);
        Assert.True(refused is null || refused.Message.Contains("yaml' would be ignored", StringComparison.Ordinal));
    }

    [Fact]
    public void A_clients_token_does_not_silently_remove_a_nodes_secret() =>
        Assert.Contains(
            "the node would ignore secret-file, because of GRAFT_TOKEN",
            Refusal("secret-file: s", ["start"], ("GRAFT_TOKEN", "t")),
            StringComparison.Ordinal
        );

    [Fact]
    public void A_value_that_has_no_effect_is_not_refused()
    {
        Assert.Equal("s", Read("secret-file: s", ["start"], ("GRAFT_SECRET_FILE", "")).SecretFile);
        Assert.Equal("s", Read("secret-file:\ndata: ~/d", ["start", "--secret-file", "s", "--data", "$d"]).SecretFile);
        Assert.Null(Read("secret-file:\ndata: ~/d", ["status"]).SecretFile);
        Assert.Null(Read("ca:", ["config", "explain"]).Tls);
    }

    [Fact]
    public void A_context_is_saved_before_a_trailing_document_marker()
    {
        string text = ContextEditor.Set(ContextEditor.Use("---\ntimeout: 1s\n---\n", "a"), "a", [new("user", "null")]);

        ConfigFile file = ConfigFile.Parse(text, "f.yml");

        Assert.Equal(["timeout", "context"], file.Values.Keys);
        Assert.Equal("null", file.Contexts["a"]["user"].Value);
    }

    private string Refusal(string text, string[] typed, params (string Name, string Value)[] variables)
    {
        Failure refused = Assert.Throws<FailureException>(() => Read(text, typed, variables)).Failure;
        return $"{refused.Message}\n{string.Join('\n', refused.Facts)}";
    }

    private Invocation Read(string text, string[] typed, params (string Name, string Value)[] variables)
    {
        File.WriteAllText(Config, text);
        var graft = new TestTerminal { Variables = { ["HOME"] = _home } };
        Array.ForEach(variables, each => graft.Variables[each.Name] = each.Value);
        return GraftProgram.Read([.. typed, "--config", Config], graft.Terminal);
    }
}
