using System.Diagnostics;
using System.Security.Cryptography;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests the hash by which a restore detects that a backup file has changed.</summary>
public sealed class BackupHashTests
{
    [Fact]
    public void The_hash_of_a_database_covers_its_WAL()
    {
        using var scratch = new ScratchDirectory();
        string path = scratch.PathOf("shop.db");
        File.WriteAllBytes(path, "pages"u8);
        File.WriteAllBytes(path + "-wal", []);
        string before = DatabaseDirectory.HashOf(path);

        File.WriteAllBytes(path + "-wal", "frames"u8);

        Assert.Equal(Convert.ToHexString(SHA256.HashData("pages"u8)), before);
        Assert.NotEqual(before, DatabaseDirectory.HashOf(path), StringComparer.Ordinal);
    }

    // With a FIFO as the main file, the WAL is deleted after the hashing has begun, and before it reaches the WAL.
    [Fact]
    public async Task A_WAL_that_is_deleted_during_the_hashing_is_omitted()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no FIFOs.");
        Prerequisite.RequireProgram("mkfifo");
        using CancellationTokenSource limit = HangLimit.Start();
        using var scratch = new ScratchDirectory();
        string path = scratch.PathOf("shop.db");
        using Process mkfifo = Process.Start("mkfifo", [path]);
        await mkfifo.WaitForExitAsync(limit.Token);
        Assert.Equal(0, mkfifo.ExitCode);
        await File.WriteAllTextAsync(path + "-wal", "frames", limit.Token);

        Task deletion = Task.Run(DeleteWalOnceOpened, limit.Token);
        string hash = await Task.Run(() => DatabaseDirectory.HashOf(path), limit.Token).WaitAsync(limit.Token);
        await deletion;

        Assert.Equal(Convert.ToHexString(SHA256.HashData("pages"u8)), hash);

        void DeleteWalOnceOpened()
        {
            // Opening blocks until there is a reader, which in turn blocks until this stream is closed.
            using var pages = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            File.Delete(path + "-wal");
            pages.Write("pages"u8);
        }
    }
}
