using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>Checks one execution against its database's <see cref="SizeLimit"/>.</summary>
/// <remarks>A check fails with <c>SQLITE_FULL</c>, after which the executor discards the execution.</remarks>
internal sealed class SizeCheck(WriterSession session, SizeLimit limit, ReadOnlyMemory<byte> command)
{
    // A script writes each byte of a blob as two digits, and repeats the table's name in every row.
    private const int UploadFactor = 4;

    // Storing even a few row changes can split pages.
    private const int SplitBytes = 4 * FixedSettings.PageSize;

    private readonly long _uploadedBefore = limit.LimitFile();

    private long MaxBytes => limit.State.MaxBytes;

    /// <summary>Prepares the connection for a command.</summary>
    /// <returns>Null unless the command runs a client's statements under a limit.</returns>
    internal static SizeCheck? Begin(WriterSession session, ReadOnlyMemory<byte> command, SqlCommandKind kind)
    {
        if (session.Limits.Size is not { IsOn: true } limit)
        {
            return null;
        }

        if (
            kind
            is SqlCommandKind.Statements
                or SqlCommandKind.Transaction
                or SqlCommandKind.PartsEnd
                or SqlCommandKind.LoadRun
        )
        {
            return new SizeCheck(session, limit, command);
        }

        limit.Lift();
        return AnnouncedBytes(command) / UploadFactor > limit.State.MaxBytes ? throw Exceeded(limit) : null;
    }

    /// <summary>Frees space for the row changes. Call after the statements have run.</summary>
    internal void EndStatements()
    {
        limit.Lift();
        if (session.Capture is not { PendingBytes: > 0 } capture || FindExcess(capture) is not (> 0 and var excess))
        {
            return;
        }

        // A deletion moves its rows to the retained changes, so it would free nothing until those expire.
        capture.Table.Trim(new ChangeTrim(excess, MaxBytes / 10), WebhookStore.ReadAll(session.Connection));
        if (FindExcess(capture) > 0 && DiskFullCommandFilter.Allows(command))
        {
            capture.AbandonIfLarge();
        }
    }

    /// <summary>Fails a write that has grown the data beyond the limit. Call after the commit.</summary>
    internal void Verify(IPageChanges pages)
    {
        if (
            FreePages.UsedBytes(pages) > MaxBytes
            && SizeLimit.ReadUsedBytes(session.Connection)
                > Math.Max(MaxBytes, FreePages.UsedBytes(pages.Before) - _uploadedBefore)
            && !DiskFullCommandFilter.Allows(command)
        )
        {
            throw Exceeded(limit);
        }
    }

    /// <summary>Fails the load of a database that is larger than the limit.</summary>
    internal static void VerifyLoad(WriterSession replaced, ExecutorFiles files, Engine engine)
    {
        if (replaced.Limits.Size is { IsOn: true } limit)
        {
            using ConnectionFactory factory = files.Open(engine);
            using SqliteConnection loaded = factory.OpenSuccessor(files.Replacement.Path);
            if (SizeLimit.ReadUsedBytes(loaded) > limit.State.MaxBytes)
            {
                throw Exceeded(limit);
            }
        }
    }

    private static SqliteException Exceeded(SizeLimit limit) => new(ResultCode.Full, DatabaseErrors.Full(limit.State));

    private static long AnnouncedBytes(ReadOnlyMemory<byte> command)
    {
        try
        {
            return SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) switch
            {
                SqlCommandKind.LoadBegin => Upload.ReadBegin(body).Size,
                SqlCommandKind.PartsBegin => CommandParts.ReadBegin(body),
                _ => 0,
            };
        }
        catch (SqlFormatException)
        {
            // The command is rejected when it runs.
            return 0;
        }
    }

    private long FindExcess(ChangeCapture capture) =>
        SizeLimit.ReadUsedBytes(session.Connection) + (capture.PendingBytes * 9 / 8) + SplitBytes - MaxBytes;
}
