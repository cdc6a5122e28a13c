using Graft.Network;
using Graft.Run;
using Graft.Storage.Tests.Disks;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests which files a node of <c>graft run</c> needs in order to take over.</summary>
public sealed class ApplicationFilesTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("graft-application-").FullName;
    private readonly FaultyCalls _calls = new();

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("app.py", true)]
    [InlineData("app.pid", false)]
    [InlineData("replicated/app.py", false)]
    public void Only_a_local_script_must_keep_existing(string argument, bool isNeeded)
    {
        Prerequisite.RequireLinuxX64();
        string path = Path.Join(_root, argument);
        Directory.CreateDirectory(Path.Join(_root, "replicated"));
        File.WriteAllText(path, "");
        ApplicationFiles files = Create("sh", path);
        Assert.Null(FindProblem(files));

        File.Delete(path);

        Assert.Equal(isNeeded, FindProblem(files) is not null);
    }

    [Fact]
    public void The_directory_of_a_database_must_be_writable()
    {
        Prerequisite.RequireLinuxX64();
        ApplicationFiles files = Create("sh", "--serve");

        _calls.Fail(nameof(FaultyCalls.CheckAccess), FaultyCalls.EACCES);

        Assert.StartsWith($"Can't use {_root}:", FindProblem(files), StringComparison.Ordinal);
        Assert.Null(FindProblem(files));
    }

    [Theory]
    [InlineData("FILE", false)]
    [InlineData("sh|FILE", false)]
    [InlineData("sh|-lc|exec sh FILE --serve", false)]
    [InlineData("sh|-c|make && sh FILE", true)]
    [InlineData("sh|--log=FILE", true)]
    public void A_standby_needs_the_files_that_the_active_node_has(string command, bool canRestart)
    {
        Prerequisite.RequireLinuxX64();
        string path = Path.Join(_root, "app.sh");
        string[] words = command.Replace("FILE", path, StringComparison.Ordinal).Split('|');
        NodeVitals standby = Create(words).AddFacts(new NodeVitals());
        Assert.True(CredentialFileTests.CanRestart(standby, standby, standby));

        File.Copy("/bin/sh", path);
        NodeVitals active = Create(words).AddFacts(new NodeVitals());

        Assert.Equal(canRestart, CredentialFileTests.CanRestart(active, standby, standby));
        Assert.True(CredentialFileTests.CanRestart(active, active, active));
    }

    private static string? FindProblem(ApplicationFiles files) =>
        CredentialFileRules.ApplicationProblem.Text(files.AddFacts(new NodeVitals()));

    private ApplicationFiles Create(params string[] command) =>
        new(
            new ProgramOptions
            {
                Command = command,
                Databases = [new ProgramDatabase("a.db", Path.Join(_root, "missing", "a.db"))],
                Roots = [new ProgramRoot("replicated", Path.Join(_root, "replicated"))],
                Machines = [],
                Supervisor = [],
                Home = _root,
            },
            _calls
        );
}
