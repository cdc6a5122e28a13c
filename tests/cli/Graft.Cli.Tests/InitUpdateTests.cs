namespace Graft.Cli.Tests;

/// <summary>Tests <c>graft init --force</c> in a directory that has a configuration file.</summary>
public sealed class InitUpdateTests : IDisposable
{
    private readonly ScratchDirectory _directory = new();

    private string Config
    {
        get => Read("graft.yml");
        set => File.WriteAllText(_directory.PathOf("graft.yml"), value);
    }

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Renewing_a_certificate_changes_nothing_else()
    {
        TestAuthority.RequireKeyGeneration();
        await InitAsync(0, "--secret", "--cert", "db1");
        File.Move(_directory.PathOf("secret"), _directory.PathOf("other"));
        File.Copy(_directory.PathOf("ca.pem"), _directory.PathOf("bundle.pem"));
        const string Edited = "# Mine\nsecret-file: other\nca: bundle.pem\ncert: node.pem\nkey: node-key.pem\ndata: d";
        Config = Edited;
        string certificate = Read("node.pem");

        await InitAsync(0, "--cert", "db1");
        await InitAsync(0, "--secret", "--cert", "db1");

        Assert.Equal(Edited, Config);
        Assert.NotEqual(certificate, Read("node.pem"), StringComparer.Ordinal);
    }

    [Fact]
    public async Task The_group_of_a_service_can_still_read_the_secret_after_a_renewal()
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        const UnixFileMode Shared = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        await InitAsync(0, "--secret", "--cert", "db1");
        File.SetUnixFileMode(_directory.PathOf("secret"), Shared);

        await InitAsync(0, "--cert", "db1");

        Assert.Equal(Shared, File.GetUnixFileMode(_directory.PathOf("secret")));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("cluster: [a", 2)]
    [InlineData("clutser: a", 2)]
    [InlineData("{cluster: a}", 6)]
    [InlineData("ca: graft.yml", 6)]
    public async Task Nothing_is_written_if_the_settings_cannot_be_kept(string text, int exitCode)
    {
        TestAuthority.RequireKeyGeneration();
        Config = text;

        await InitAsync(exitCode, "--cert", "db1");

        Assert.Equal(text, Config);
        Assert.Single(Directory.GetFiles(_directory.PathOf("")));
    }

    [Fact]
    public async Task A_reset_saves_the_previous_file()
    {
        Config = "cluster: [a";

        TestTerminal reset = await InitAsync(0);

        Assert.Empty(ConfigFile.Parse(Config, "").Values);
        Assert.Equal("cluster: [a", Read("graft.yml.bak"));
        Assert.Contains("resets all settings", reset.Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "ca: new\n")]
    [InlineData("  data: d", "  data: d\n  ca: new\n")]
    [InlineData("# CA\r\n#ca:\r\ndata: d\r\n", "# CA\r\nca: new\r\ndata: d\r\n")]
    [InlineData("# é😀\r\n'ca': \"old\" # why\r\n", "# é😀\r\n'ca': new # why\r\n")]
    [InlineData("ca:\ndata: d\n", "ca: new\ndata: d\n")]
    [InlineData("contexts:\n  a:\n    ca: old\n", "contexts:\n  a:\n    ca: old\nca: new\n")]
    [InlineData("cert: &a old\nca: *a\n", null)]
    public void An_edit_changes_one_value_or_fails(string text, string? expected) =>
        Assert.Equal(expected, SettingEditor.TrySet(text, "ca", "new"));

    private string Read(string name) => File.ReadAllText(_directory.PathOf(name));

    private Task<TestTerminal> InitAsync(int exitCode, params string[] flags) =>
        new TestTerminal().ExpectAsync(exitCode, ["init", _directory.PathOf(""), "--force", .. flags]);
}
