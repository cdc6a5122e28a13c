using System.IO.Compression;
using System.Security.Cryptography;
using Graft.Network;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests the commands that write and read encrypted backups.</summary>
[Trait("Tier", "All")]
public sealed class EncryptedBackupTests : IDisposable
{
    private const string Table = "CREATE TABLE t AS SELECT 'confidential' AS n";
    private const string Change = "UPDATE t SET n = 'changed'";

    private static readonly string OldKey = new('1', 64);
    private static readonly string NewKey = new('2', 64);

    private readonly ScratchDirectory _scratch = new();
    private readonly string _destination;
    private NodeAddress _address = new("127.0.0.1", 0);

    public EncryptedBackupTests()
    {
        _destination = _scratch.CreateDirectory("destination");
        File.WriteAllText(KeyFile, OldKey);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string KeyFile => _scratch.PathOf("key");

    private string Saved => Path.Join(_destination, "saved");

    private string Safety => Path.Join(_destination, "safety");

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [InlineData("backup")]
    [InlineData("backup --all")]
    [InlineData("dump")]
    public async Task A_renamed_backup_is_restored_only_if_it_is_intact_and_its_key_is_known(string command)
    {
        await using GraftServer server = await StartAsync("node");
        await RunAsync(0, "database", "create", "shop");
        await RunAsync(0, "command", Table, "--database", "shop");
        string first = Path.Join(_destination, "first");
        string[] selector = command == "backup --all" ? [] : ["--database", "shop"];
        if (command == "dump")
        {
            await File.WriteAllBytesAsync(first, (await RunAsync(0, ["dump", "--encrypt", .. selector])).Bytes, Token);
        }
        else
        {
            TestTerminal backup = await RunAsync(0, [.. command.Split(' '), first, "--encrypt", "--json", .. selector]);
            string hash = Convert.ToHexStringLower(SHA256.HashData(await File.ReadAllBytesAsync(first, Token)));
            Assert.Contains(hash, backup.Out, StringComparison.Ordinal);
        }

        File.Move(first, Saved);
        byte[] whole = await File.ReadAllBytesAsync(Saved, Token);
        await RunAsync(0, "command", Change, "--database", "shop");
        string[] restore = ["restore", Saved, "--database", "shop", "--yes", "--safety-copy", Safety];

        await RefuseAsync(NewKey, whole, "not in the key file");
        await RefuseAsync(OldKey, whole[..^1], "truncated or was changed");
        await RefuseAsync(OldKey, [.. whole[..^1], (byte)(whole[^1] ^ 1)], "truncated or was changed");
        await File.WriteAllBytesAsync(Saved, command == "backup" ? Compress(whole) : whole, Token);
        await new TestTerminal().ExpectAsync((int)FailureCode.Refused, "restore", Saved, "--yes", "-c", $"{_address}");
        await File.WriteAllTextAsync(KeyFile, $"{NewKey}\n{OldKey}\n", Token);
        TestTerminal restored = await RunAsync(0, restore);

        Assert.Equal("confidential", await ReadAsync("shop"));
        Assert.Contains($"from {Saved} at", restored.Out, StringComparison.Ordinal);
        AssertOnlyEncrypted("safety", "saved");
        await UndoAsync(restored);
        Assert.Equal("changed", await ReadAsync("shop"));

        async Task RefuseAsync(string key, byte[] file, string reason)
        {
            await File.WriteAllTextAsync(KeyFile, key, Token);
            await File.WriteAllBytesAsync(Saved, file, Token);
            Assert.Contains(reason, (await RunAsync(FailureCode.Refused, restore)).Talk, StringComparison.Ordinal);
            await RunAsync(FailureCode.Refused, "decrypt", Saved, Path.Join(_destination, "plain"));
            Assert.Empty((await RunAsync(FailureCode.Refused, "decrypt", Saved, "-")).Bytes);
            Assert.Equal("changed", await ReadAsync("shop"));
            AssertOnlyEncrypted("saved");
        }
    }

    [Fact]
    public async Task A_dump_is_encrypted_into_a_file_and_needs_a_flag_for_a_pipe()
    {
        await using GraftServer server = await StartAsync("node");
        await RunAsync(0, "command", Table);
        var file = new TestTerminal { OutputFile = _scratch.PathOf("output") };

        await file.ExpectAsync(0, "dump", "--archive-key", KeyFile, "-c", $"{_address}");
        TestTerminal pipe = await RunAsync(FailureCode.Usage, "dump");

        Assert.True(file.Bytes.AsSpan().StartsWith(BackupCipher.Magic));
        Assert.Empty(file.Out + pipe.Out);
        Assert.Contains("--encrypt or --no-encrypt", pipe.Talk, StringComparison.Ordinal);
        await RunAsync(FailureCode.Usage, "dump", "--encrypt", "--no-encrypt");
        Assert.DoesNotContain(
            "confidential",
            (await RunAsync(FailureCode.Usage, "sql", ".dump")).Out,
            StringComparison.Ordinal
        );
        Assert.Contains("confidential", (await RunAsync(0, "sql", ".dump --no-encrypt")).Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_key_alone_encrypts_a_backup_and_every_reader_of_dumps_decrypts()
    {
        await using GraftServer server = await StartAsync("node");
        await RunAsync(0, "command", Table);
        await RunAsync(0, "backup", _scratch.PathOf("plain.db"), "--no-encrypt");
        await RunAsync(0, "backup", _scratch.PathOf("backup.enc"));
        await RunAsync(0, "decrypt", _scratch.PathOf("backup.enc"), _scratch.PathOf("decrypted.db"));
        string plain = (await RunAsync(0, "dump", "--no-encrypt")).Out;

        await File.WriteAllBytesAsync(Saved, (await RunAsync(0, "dump", "--encrypt")).Bytes, Token);

        Assert.Equal(1, LocalDatabase.Check(_scratch.PathOf("plain.db"), library: null).Rows);
        Assert.Equal(1, LocalDatabase.Check(_scratch.PathOf("decrypted.db"), library: null).Rows);
        Assert.Equal(plain, System.Text.Encoding.UTF8.GetString((await RunAsync(0, "decrypt", Saved, "-")).Bytes));
        foreach (
            string[] reader in (string[][])
                [
                    ["import", Saved],
                    ["sql", $".read {Saved}"],
                ]
        )
        {
            await RunAsync(0, "command", "DROP TABLE t");
            await RunAsync(0, reader);
            Assert.Equal("confidential", await ReadAsync("default"));
        }

        TestTerminal database = await RunAsync(FailureCode.Usage, "import", _scratch.PathOf("backup.enc"));
        Assert.Contains("use graft restore", database.Talk, StringComparison.Ordinal);
        TestTerminal script = await new TestTerminal().ExpectAsync(6, "command", "-f", Saved, "-c", $"{_address}");
        Assert.Contains("try: set GRAFT_ARCHIVE_KEY", script.Talk, StringComparison.Ordinal);
        TestTerminal swapped = await RunAsync(
            0,
            ["restore", _scratch.PathOf("plain.db"), "--dry-run", "--archive-key", KeyFile]
        );
        Assert.Contains("can't verify that it is authentic", swapped.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_that_has_lost_its_signature_is_not_loaded_as_plaintext()
    {
        await using GraftServer server = await StartAsync("node");
        await RunAsync(0, "command", Table);
        byte[] whole = (await RunAsync(0, "dump", "--encrypt")).Bytes;
        byte[][] damaged =
        [
            [],
            whole[..1],
            whole[..7],
            whole[8..],
            [(byte)'g', .. whole[1..]],
        ];

        foreach (byte[] file in damaged)
        {
            await File.WriteAllBytesAsync(Saved, file, Token);
            foreach (string command in (string[])["restore --yes --no-safety-copy", "import --format sql"])
            {
                int code = await new TestTerminal().RunAsync([
                    .. command.Split(' '),
                    Saved,
                    "--archive-key",
                    KeyFile,
                    "-c",
                    $"{_address}",
                ]);
                Assert.True((FailureCode)code is FailureCode.Refused or FailureCode.Usage, $"{command}: {code}");
            }
        }

        Assert.Equal("confidential", await ReadAsync("default"));
    }

    [Fact]
    public void No_draft_of_an_encrypted_backup_is_at_the_destination()
    {
        Invocation run = GraftProgram.Read(
            ["backup", Saved, "--encrypt", "--archive-key", KeyFile],
            new TestTerminal().Terminal
        );
        using var output = new BackupOutput(run, Saved);
        using var directory = new DatabaseDirectory(run, Saved);
        string[] drafts = [output.NewDraft(), output.Scratch.PathOf("bundle"), directory.PathOf("shop")];

        Array.ForEach(drafts, static draft => File.WriteAllText(draft, "confidential"));

        Assert.Empty(Directory.GetFileSystemEntries(_destination));
    }

    [Fact]
    public async Task A_lost_cluster_is_rebuilt_from_one_encrypted_file()
    {
        await using (GraftServer lost = await StartAsync("lost"))
        {
            await RunAsync(0, "database", "create", "shop", "--max-size", "64MiB");
            await RunAsync(0, "command", Table, "--database", "shop");
            await RunAsync(0, "backup", Saved, "--all", "--encrypt");
        }

        await using GraftServer server = await StartAsync("new");
        await RunAsync(FailureCode.Usage, "restore", Saved);
        await RunAsync(FailureCode.Refused, "restore", Saved, "--database", "blog");
        await RunAsync(0, "restore", Saved, "--all");
        await RunAsync(0, "decrypt", Saved, _scratch.PathOf("directory"));

        Assert.Equal("confidential", await ReadAsync("shop"));
        Assert.Equal(64 << 20, server.Databases!.Find("shop")!.Machine.State!.MaxBytes);
        Assert.Equal(2, RestoreItem.ReadDirectory(_scratch.PathOf("directory"), library: null).Count);
        AssertOnlyEncrypted("saved");
    }

    [Theory]
    [InlineData("", "confidential", "confidential")]
    [InlineData("--database app.db", "confidential", "changed")]
    [InlineData("--files data", "changed", "confidential")]
    public async Task An_application_is_restored_from_one_encrypted_file(string selector, string row, string text)
    {
        Prerequisite.RequireLinuxX64();
        await using ApplicationServer node = await ApplicationServer.StartAsync("app.db", "data");
        _address = node.Server.Address;
        await FillAsync("confidential");
        await RunAsync(0, "backup", Saved, "--all", "--encrypt");
        await FillAsync("changed");

        TestTerminal restored = await RunAsync(
            0,
            [
                "restore",
                Saved,
                "--yes",
                "--safety-copy",
                Safety,
                .. selector.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            ]
        );

        Assert.Equal((row, text), await ReadAllAsync("restored"));
        AssertOnlyEncrypted("safety", "saved");
        await UndoAsync(restored);
        Assert.Equal(("changed", "changed"), await ReadAllAsync("undone"));

        Task FillAsync(string value)
        {
            node.WriteDatabase("in/app.db", $"CREATE TABLE t AS SELECT '{value}' AS n");
            node.WriteFile("in/data/file", value);
            return node.RestoreAsync(node.PathOf("in"));
        }

        async Task<(string, string)> ReadAllAsync(string name)
        {
            await RunAsync(0, "backup", node.PathOf($"{name}.enc"), "--all", "--encrypt");
            await RunAsync(0, "decrypt", node.PathOf($"{name}.enc"), node.PathOf(name));
            return (await ReadAsync("app.db"), await File.ReadAllTextAsync(node.PathOf($"{name}/data/file"), Token));
        }
    }

    private static byte[] Compress(byte[] data)
    {
        using var file = new MemoryStream();
        using (var gzip = new GZipStream(file, CompressionLevel.Fastest))
        {
            gzip.Write(data);
        }

        return file.ToArray();
    }

    private void AssertOnlyEncrypted(params string[] names)
    {
        string[] paths = [.. Directory.GetFileSystemEntries(_destination).Order(StringComparer.Ordinal)];
        Assert.Equal(names, paths.Select(static path => Path.GetFileName(path)));
        Assert.All(paths, static path =>
            Assert.True(BackupInput.IsEncrypted(path) && File.ReadAllBytes(path).AsSpan().IndexOf("confidential"u8) < 0)
        );
    }

    private Task<TestTerminal> UndoAsync(TestTerminal restored) =>
        RunAsync(0, [.. restored.Out.Split("to undo: graft ")[1].Trim().Split(' '), "--yes", "--no-safety-copy"]);

    private async Task<string> ReadAsync(string name) =>
        (await RunAsync(0, "query", "SELECT n FROM t", "--csv", "--no-header", "--database", name)).Out.Trim();

    private Task<TestTerminal> RunAsync(FailureCode code, params string[] typed) =>
        new TestTerminal { Variables = { ["GRAFT_ARCHIVE_KEY"] = KeyFile } }.ExpectAsync(
            (int)code,
            [.. typed, "-c", $"{_address}"]
        );

    private async Task<GraftServer> StartAsync(string name)
    {
        GraftServer server = await GraftServer.StartAsync(
            new ServerOptions
            {
                DataDirectory = _scratch.PathOf(name),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                DefaultTimeout = HangLimit.Duration,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            },
            Token
        );
        _address = server.Address;
        return server;
    }
}
