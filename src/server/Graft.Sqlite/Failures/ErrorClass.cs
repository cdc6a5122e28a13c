using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// Distinguishes deterministic errors, which follow from the statement and the state and are the same on every node,
/// from errors local to this node (docs/internals/sqlite.md, section 8).
/// </summary>
/// <remarks>
/// Treating a local disk error as a result would make this node diverge. Treating an error that a client can cause as a
/// node failure would bring down the cluster.
/// </remarks>
internal static unsafe class ErrorClass
{
    // Slightly more than SQLITE_MAX_ALLOCATION_SIZE in SQLite's malloc.c. SQLite never requests a larger allocation.
    private const long LargestAllocation = 1L << 31;

    // The memory for all values of a statement, doubled to allow for one of them growing (docs/internals/sqlite.md,
    // C2).
    private const long MinimumProbeBytes = 4L << 30;
    private const long ProbeBlockBytes = 256L << 20;

    /// <summary>
    /// Whether SQLite has either rolled back the statement's partial changes, or kept them because of <c>OR FAIL</c> or
    /// <c>RAISE(FAIL)</c>.
    /// </summary>
    /// <remarks>
    /// Inside a transaction, SQLite keeps a statement journal only if the compiled statement can abort with a
    /// constraint error (<c>Parse.mayAbort</c> in sqliteInt.h, <c>sqlite3VdbeMakeReady</c>). Errors from functions and
    /// from a STRICT table's type checks are not foreseen at compile time. For a virtual table, SQLite keeps the
    /// changes that <c>UPDATE … FROM</c> made before the error, which has no extended code.
    /// </remarks>
    /// <param name="code">The extended result code.</param>
    /// <param name="statement">The failed statement.</param>
    internal static bool IsConflict(int code, SqliteStatement statement) =>
        ResultCode.Primary(code) == ResultCode.Constraint
        && code is not (ResultCode.ConstraintDataType or ResultCode.ConstraintFunction or ResultCode.ConstraintPinned)
        && (code != ResultCode.Constraint || HasOrFail(statement.Sql));

    /// <summary>Whether the error is a deterministic result of the statement.</summary>
    /// <param name="code">The extended result code.</param>
    /// <param name="fileFailed">
    /// Whether a file operation has failed in the meantime. A virtual table may report that with any code.
    /// </param>
    internal static bool IsResult(int code, bool fileFailed) =>
        (!fileFailed || Planted.DiskErrorTakenForResult)
        && (
            code == ResultCode.CorruptVirtualTable
            // SQLite reports this at compile time, based only on the schema (autoIncBegin in insert.c).
            || code == ResultCode.CorruptSequence
            || ResultCode.Primary(code)
                is ResultCode.Error
                    or ResultCode.Constraint
                    or ResultCode.Mismatch
                    or ResultCode.TooBig
                    or ResultCode.Range
                    or ResultCode.Authorization
                    or ResultCode.Abort
                    or ResultCode.Locked
                    // An exhausted AUTOINCREMENT returns the same code as a full disk.
                    or ResultCode.Full
            || (Planted.DiskErrorTakenForResult && ResultCode.Primary(code) == ResultCode.InputOutput)
        );

    /// <summary>
    /// Whether an error in Graft's own SQL depends only on the schema and the rows. Unlike <see cref="IsResult"/>, this
    /// excludes the codes that another internal statement can cause while it is still running on this node.
    /// </summary>
    internal static bool FollowsFromData(int code) =>
        IsResult(code, fileFailed: false)
        && ResultCode.Primary(code)
            is not (ResultCode.Abort or ResultCode.Locked or ResultCode.Full or ResultCode.InputOutput);

    /// <summary>
    /// Whether an error while reading a file is local to this node. The file's bytes are the same on every node, so
    /// SQLite's errors are too, except those caused by the host.
    /// </summary>
    internal static bool IsNodeLocal(int code) =>
        ResultCode.Primary(code)
            is ResultCode.InputOutput
                or ResultCode.NoMemory
                or ResultCode.Full
                or ResultCode.CannotOpen
                or ResultCode.Busy
                or ResultCode.Protocol
                or ResultCode.Internal
                or ResultCode.Misuse
                or ResultCode.Interrupt;

    /// <summary>Returns the error that all nodes report for a failed statement.</summary>
    /// <param name="code">The extended result code.</param>
    /// <param name="message">SQLite's message.</param>
    /// <param name="fileFailed">Whether a file operation has failed in the meantime.</param>
    /// <param name="library">The library that returned the error.</param>
    /// <param name="errors">The wording of errors.</param>
    /// <exception cref="SqliteException">The error is local to this node.</exception>
    internal static (int Code, string Message) ResultOf(
        int code,
        string message,
        bool fileFailed,
        SqliteLibrary library,
        SqlErrors errors
    )
    {
        MemoryScope.ThrowIfRefused();
        if (ResultCode.Primary(code) == ResultCode.NoMemory && !fileFailed && HasMemory(library))
        {
            return (ResultCode.TooBig, errors.AllocationTooLarge);
        }

        return IsResult(code, fileFailed) ? (code, message) : throw new SqliteException(code, message);
    }

    // INSERT and UPDATE are reserved words, so they cannot be identifiers.
    private static bool HasOrFail(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        for (int at = 0; at < tokens.Count; at++)
        {
            if (
                (tokens.Is(sql, at, "INSERT"u8) || tokens.Is(sql, at, "UPDATE"u8))
                && tokens.Is(sql, at + 1, "OR"u8)
                && tokens.Is(sql, at + 2, "FAIL"u8)
            )
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether this process could have allocated the memory that SQLite just failed to get. If so, SQLite itself
    /// rejected the allocation, which happens on every node for a block above 2 GiB or for a <c>sqlite3_mprintf</c>
    /// string that is too long.
    /// </summary>
    /// <remarks>
    /// The statement has already freed its memory, so this method allocates the largest possible block plus SQLite's
    /// high-water mark. The memory is never written and therefore uses no physical pages.
    /// </remarks>
    private static bool HasMemory(SqliteLibrary library)
    {
        if (library.IsMetered)
        {
            return !SqliteAllocator.TakeFailure();
        }

        // The application may have set a process-wide heap limit for the library. A negative argument only reads the
        // limit (https://sqlite.org/c3ref/hard_heap_limit64.html).
        if (library.HardHeapLimit(-1) > 0)
        {
            return false;
        }

        var blocks = new List<nint>();
        try
        {
            blocks.Add((nint)NativeMemory.Alloc((nuint)LargestAllocation));
            for (long left = Math.Max(MinimumProbeBytes, library.MemoryHighwater(0)); left > 0; left -= ProbeBlockBytes)
            {
                blocks.Add((nint)NativeMemory.Alloc((nuint)ProbeBlockBytes));
            }

            return true;
        }
        catch (OutOfMemoryException)
        {
            return false;
        }
        finally
        {
            foreach (nint block in blocks)
            {
                NativeMemory.Free((void*)block);
            }
        }
    }
}
