using Graft.Network;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests the permissions of files that secrets and dumps are redirected to.</summary>
[Trait("Tier", "All")]
public sealed class PrivateOutputTests
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode Shared = Private | UnixFileMode.GroupRead;
    private const UnixFileMode Public = Shared | UnixFileMode.OtherRead;

    [Fact]
    public async Task Secrets_and_dumps_are_not_left_world_readable()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no file modes.");
        using var scratch = new ScratchDirectory();
        CancellationToken token = TestContext.Current.CancellationToken;
        (string secret, string key, string backup) = (
            scratch.PathOf("secret"),
            scratch.PathOf("key"),
            scratch.PathOf("backup")
        );
        await File.WriteAllTextAsync(secret, new string('s', 32), token);
        await File.WriteAllTextAsync(key, new string('1', 64), token);
        await using GraftServer server = await GraftServer.StartAsync(
            new ServerOptions
            {
                DataDirectory = scratch.PathOf("node"),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                SecretFile = secret,
                WebhookHosts = { "127.0.0.1" },
                DefaultTimeout = HangLimit.Duration,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            },
            token
        );

        await ExpectAsync(Public, Public, "user", "add", "app", "read", "--no-password");
        await ExpectAsync(Public, Public, "backup", backup, "--archive-key", key);
        await ExpectAsync(Public, Public, "configuration", "set", "changes=on");
        await ExpectAsync(Public, Private, "token", "create", "app");
        await ExpectAsync(Shared, Shared, "token", "create", "app");
        await ExpectAsync(Public, Private, "dump");
        await ExpectAsync(Public, Private, "decrypt", backup, "-", "--archive-key", key);
        await ExpectAsync(Public, Private, "webhook", "add", "hook", $"http://{server.Address}/unused");

        async Task ExpectAsync(UnixFileMode before, UnixFileMode after, params string[] typed)
        {
            if (!OperatingSystem.IsWindows())
            {
                string output = scratch.PathOf("output");
                await File.WriteAllTextAsync(output, "", token);
                File.SetUnixFileMode(output, before);
                var terminal = new TestTerminal { OutputFile = output };
                await terminal.ExpectAsync(0, [.. typed, "-c", $"{server.Address}", "--secret-file", secret]);
                Assert.Equal((typed[0], after), (typed[0], File.GetUnixFileMode(output)));
            }
        }
    }

    [Theory]
    [InlineData(null, Private)]
    [InlineData(Public, Private)]
    [InlineData(Shared, Shared)]
    public async Task The_SQL_shell_leaves_no_output_file_world_readable(UnixFileMode? before, UnixFileMode after)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no file modes.");
        if (!OperatingSystem.IsWindows())
        {
            using var scratch = new ScratchDirectory();
            CancellationToken token = TestContext.Current.CancellationToken;
            string path = scratch.PathOf("output");
            if (before is { } mode)
            {
                await File.WriteAllTextAsync(path, "earlier results", token);
                File.SetUnixFileMode(path, mode);
            }

            Invocation run = GraftProgram.Read(["sql"], new TestTerminal().Terminal);
            await using var output = new ShellOutput(run.Terminal);

            await output.RedirectAsync(run, path, isOnce: true);
            await output.WriteAsync("row\n");
            await output.EndAsync();

            Assert.Equal(after, File.GetUnixFileMode(path));
            Assert.Equal("row\n", await File.ReadAllTextAsync(path, token));
        }
    }
}
