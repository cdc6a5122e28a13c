using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

/// <summary>Checks at startup that fsync can be trusted in the data directory.</summary>
/// <remarks>
/// <para>
/// <b>Verified.</b> Files can be created, written, fsynced, read back through a second handle and deleted. Directories
/// can be fsynced, which some network and user-space file systems don't support. On macOS, the file system supports
/// F_FULLFSYNC. A failed fsync raises an exception: the test provokes one through the normal code path, on a handle
/// that does not support fsync. This detects a runtime, library or build that ignores the result (as .NET 10.0's own
/// flush does on Linux) before any write is acknowledged.
/// </para>
/// <para>
/// <b>Not verified.</b> A successful fsync may not have reached the medium: a drive, controller or hypervisor that
/// acknowledges from volatile memory passes, and only a power failure reveals the problem. Device errors can't be
/// provoked without privileges, so tests inject EIO and ENOSPC into this code instead. The data is read back from the
/// page cache, so a match shows only that reads and writes agree. The directory check does nothing on Windows, which
/// cannot fsync directories.
/// </para>
/// </remarks>
internal static class DiskSelfTest
{
    private const string FileName = "self-test";

    /// <summary>
    /// Runs the test. Creates the data directory if needed, and a temporary file named <c>self-test</c>.
    /// </summary>
    /// <remarks>
    /// The caller must hold the directory lock, because concurrent runs would delete each other's file. Blocks until
    /// the disk I/O completes.
    /// </remarks>
    /// <param name="disk">The data directory.</param>
    /// <returns>
    /// The result, which also reports any disk failure. Disk failures are not thrown. If the disk is full, the test
    /// stops early and passes.
    /// </returns>
    public static DiskSelfTestResult Run(FileDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        try
        {
            return new DiskSelfTestResult(WriteAndReadBack(disk) ?? ProvokeFlushFailure(disk) ?? CleanUp(disk));
        }
        catch (DiskException exception) when (exception.Error == DiskError.NoSpace)
        {
            // A full disk does not imply that fsync is unreliable, and a node that refused to start could not vote in
            // elections.
            return new DiskSelfTestResult(null, isComplete: false);
        }
        catch (DiskException failure)
        {
            return new DiskSelfTestResult($"The data directory failed the disk self-test. {failure.Message}");
        }
    }

    private static string? WriteAndReadBack(FileDisk disk)
    {
        byte[] text = Encoding.UTF8.GetBytes(
            "Graft writes this file to see whether the directory can be trusted, and deletes it.\n"
        );
        disk.CreateDirectory("");
        disk.DeleteIfExists(FileName);
        using (IDiskFile file = disk.Open(FileName, DiskAccess.Create))
        {
            file.Write([text.AsMemory(0, 10), text.AsMemory(10)], 0);
            file.Flush();
        }

        disk.FlushDirectory("");
        byte[] found = new byte[text.Length + 1];
        using IDiskFile reopened = disk.Open(FileName, DiskAccess.Read);
        int length = reopened.Read(found, 0);
        return found.AsSpan(0, length).SequenceEqual(text)
            ? null
            : $"The data directory failed the disk self-test. {text.Length} bytes were written and fsynced, but "
                + $"the {length} bytes that were read back do not match.";
    }

    private static string? ProvokeFlushFailure(FileDisk disk)
    {
        SystemResult opened = disk.OpenUnflushable(FileName, out SafeFileHandle handle);
        using MachineFile file = new(disk.Calls, handle, "the self-test handle", new PendingReads());
        if (opened.Failed)
        {
            return $"Could not test whether fsync failures are reported: {disk.Calls.Describe(opened.Error)}.";
        }

        try
        {
            file.Flush();
        }
        catch (DiskException)
        {
            return null;
        }

        return "An fsync that should have failed reported success. The .NET runtime or the C library ignores fsync "
            + "errors, so writes may not be durable.";
    }

    private static string? CleanUp(FileDisk disk)
    {
        disk.Delete(FileName);
        disk.FlushDirectory("");
        return null;
    }
}
