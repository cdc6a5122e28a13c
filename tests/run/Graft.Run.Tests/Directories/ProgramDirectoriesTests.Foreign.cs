using Graft.Storage;

namespace Graft.Run.Tests.Directories;

public sealed partial class ProgramDirectoriesTests
{
    private static readonly string Identity = "GRAFTID1".PadRight(8192);

    [Fact]
    public async Task Another_nodes_data_directory_stops_an_import_unless_it_is_excluded()
    {
        WriteDataDirectory(_first, "other/node");
        _first.Write("users/identity", "an ordinary file");

        await AssertForeignAsync(_first, "other/node", "is the data directory");
        Assert.Null(ReadTree("other/node/identity"));

        Directory.Move(_first["other"], _first["cache"]);
        await _first.StartAsync();
        Assert.Equal((null, "an ordinary file"), (ReadTree("cache/node/identity"), ReadTree("users/identity")));
    }

    [Fact]
    public async Task The_mirror_leaves_the_data_directory_of_a_stopped_node_alone()
    {
        _first.Write("upload", "new");
        await _first.StartAsync();
        await _first.StopAsync();
        WriteDataDirectory(_second, "other/node");

        await AssertForeignAsync(_second, "other/node", "is the data directory");

        Assert.Equal(3, Directory.GetFiles(_second["other"], "*", SearchOption.AllDirectories).Length);
        Assert.Equal(("new", 0), (_second.Read("upload"), _second.ReadAside().Count));
    }

    [Theory]
    [InlineData("/node")]
    [InlineData("/node/")]
    [InlineData("node/**")]
    public async Task An_excluded_data_directory_of_a_running_node_does_not_stop_the_application(string pattern)
    {
        await using var machine = new DirectoryMachine(_log, pattern);
        WriteDataDirectory(machine, "node");
        using IDisposable node = new FileDisk(machine["node"]).Lock("lock", "holder");
        await _first.StartAsync();
        await _first.StopAsync();

        await machine.StartAsync();

        Assert.Equal((Identity, 0), (machine.Read("node/identity"), machine.ReadAside().Count));
    }

    [Fact]
    public async Task An_uploaded_identity_file_does_not_block_a_failover()
    {
        await _first.StartAsync();
        _first.Write("uploads/identity", Identity);
        _first.Write("uploads/lock", "");
        _first.Write("uploads/log/requests", "the application's");
        await _first.StopAsync();
        _first.Write("uploads/photo", "unreplicated");

        await _first.StartAsync();

        Assert.Equal("unreplicated", Assert.Single(_first.ReadAside()).Value);
    }

    [Theory]
    [InlineData("other/node", "is the data directory")]
    [InlineData("other/app.db", "is locked")]
    public async Task Excluded_files_that_are_in_use_do_not_move_aside_with_their_parent(string path, string reason)
    {
        await using var machine = new DirectoryMachine(_log, "node/", "*.db");
        _first.Write("other", "a file");
        await _first.StartAsync();
        await _first.StopAsync();
        WriteDataDirectory(machine, "other/node");
        machine.Write("other/app.db", SqliteFile);
        using IDisposable user =
            path == "other/node"
                ? new FileDisk(machine[path]).Lock("lock", "holder")
                : new OutsideConnection(machine[path]);

        await AssertForeignAsync(machine, path, reason);

        Assert.Empty(machine.ReadAside());
    }

    [Theory]
    [InlineData("copy")]
    [InlineData("running")]
    [InlineData("changed")]
    public async Task A_replicated_data_directory_is_mirrored_only_while_no_node_has_used_it(string state)
    {
        await _first.StartAsync();
        WriteDataDirectory(_first, "node");
        _first.Write("node/members", "old");
        await _first.StopAsync();
        await _second.StartAsync();
        _second.Write("node/members", "the application's");
        await _second.StopAsync();
        using IDisposable? node = state == "running" ? LockUnchanged(_first["node"]) : null;
        if (state == "changed")
        {
            _first.Write("node/members", "the node's");
        }

        string before = _first.Read("node/members");

        await (state == "copy" ? _first.StartAsync() : AssertForeignAsync(_first, "node", "is the data directory"));

        Assert.Equal(state == "copy" ? "the application's" : before, _first.Read("node/members"));

        // Writing the holder changes the file's time, which would be enough to protect the directory.
        static IDisposable LockUnchanged(string directory)
        {
            var file = new FileInfo(Path.Join(directory, "lock"));
            FileCalls.Stat(FileCalls.WorkingDirectory, Bytes(file.FullName), false, out FileCalls.RawStatus status);
            IDisposable held = new FileDisk(directory).Lock("lock", "holder");
            long modifiedNs = status.ToLocal(status.Device).Attributes.ModifiedNs;
            FileCalls.SetModified(FileCalls.WorkingDirectory, Bytes(file.FullName), modifiedNs);
            return held;
        }

        static byte[] Bytes(string path) => System.Text.Encoding.UTF8.GetBytes(path);
    }

    [Theory]
    [InlineData("unknown")]
    [InlineData("deleted")]
    [InlineData("replaced")]
    [InlineData("patched")]
    public async Task The_mirror_leaves_a_locked_database_and_its_wal_alone(string change)
    {
        string content = SqliteFile.PadRight(change == "patched" ? Large : 0);
        await _first.StartAsync();
        await (change == "unknown" ? _first.StopAsync() : Task.CompletedTask);
        _first.Write("other.db", content);
        _first.Write("other.db-wal", "commits");
        await _first.StopAsync();
        await _second.StartAsync();
        File.Delete(_second["other.db-wal"]);
        File.Delete(_second["other.db"]);
        if (change is "replaced" or "patched")
        {
            _second.Write("other.db", "new");
        }

        await _second.StopAsync();
        using (new OutsideConnection(_first["other.db"]))
        {
            await AssertForeignAsync(_first, "other.db", "is locked");
            Assert.Equal((content, "commits"), (_first.Read("other.db"), _first.Read("other.db-wal")));
        }

        await _first.StartAsync();
        Assert.False(File.Exists(_first["other.db-wal"]));
    }

    // Every release has used these names.
    private static void WriteDataDirectory(DirectoryMachine machine, string path)
    {
        machine.Write($"{path}/identity", Identity);
        machine.Write($"{path}/lock", "holder");
        machine.Write($"{path}/log/0000000000000001.log", "entries");
    }

    private static async Task AssertForeignAsync(DirectoryMachine machine, string path, string reason)
    {
        IOException failure = await Assert.ThrowsAsync<IOException>(() => machine.StartAsync());
        Assert.StartsWith($"{machine[path]} {reason}", failure.Message, StringComparison.Ordinal);
    }
}
