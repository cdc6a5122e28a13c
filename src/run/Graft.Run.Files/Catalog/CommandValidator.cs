using System.Globalization;

namespace Graft.Run.Files;

/// <summary>Validates runs and transactions, with the same result on every node.</summary>
/// <remarks>
/// Pages in the log are written to every node's copy, so this is the last chance to stop a fault on the application's
/// machine from spreading. Commands that SQLite could not have committed are rejected. Released nodes apply the same
/// checks, so neither they nor their messages may change.
/// </remarks>
internal sealed class CommandValidator
{
    // More than any command can contain before compression.
    private const long BytesMax = 8 << 20;

    private byte[] _unpacked = [];

    /// <summary>The result of a command that can't be parsed.</summary>
    internal static PageAnswer Malformed => new(PageVerdict.Refused, "It's no command of the log of pages.");

    /// <summary>Starts with the decompressed pages of the last command that was found valid.</summary>
    internal ReadOnlySpan<byte> Unpacked => _unpacked;

    /// <summary>Checks that a command belongs to the run that may write.</summary>
    /// <param name="run">The command's run.</param>
    /// <param name="last">The latest run.</param>
    /// <param name="isEnd">Whether the command ends the run, which its sender repeats after an unknown outcome.</param>
    /// <returns>The rejection, or null if the command may be applied.</returns>
    internal static PageAnswer? CheckRun(ulong run, LastRun last, bool isEnd) =>
        run < last.Number || (run == last.Number && !last.IsUnderWay && !isEnd) ? new PageAnswer(PageVerdict.RunIsOver)
        : run > last.Number
            ? new PageAnswer(
                PageVerdict.Refused,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Run {run} never began. Run {last.Number} is the last one."
                )
            )
        : null;

    /// <summary>Creates the result for a transaction that has a problem.</summary>
    internal static PageAnswer Refuse(in PageCommand command, string problem) =>
        new(
            PageVerdict.Refused,
            string.Create(
                CultureInfo.InvariantCulture,
                $"Transaction {command.Number} of '{command.Database}' {problem}."
            )
        );

    /// <summary>Checks a part or the commit of a transaction.</summary>
    /// <param name="command">The command.</param>
    /// <param name="database">The database before the transaction, or null if there is none.</param>
    /// <param name="open">The database's incomplete transaction, or null if there is none.</param>
    /// <param name="pending">The transaction including this command.</param>
    /// <returns>The problem, or null if the command is valid.</returns>
    internal string? Validate(in PageCommand command, PageDatabase? database, OpenCommit? open, out OpenCommit pending)
    {
        open = command.Part == 0 ? null : open;
        pending = new OpenCommit(
            command.Number,
            unchecked(command.Part + 1),
            command.PageSize,
            command.Size,
            open?.SizeInHeader
        );
        if (command.Part != 0 && open != pending with { Parts = command.Part })
        {
            return $"lacks what comes before its part {command.Part + 1L}";
        }

        if (database is not null && command.Run == database.Last.Run && command.Number <= database.Last.Number)
        {
            return $"comes behind transaction {database.Last.Number}";
        }

        if (!FirstPage.IsPageSize(command.PageSize) || (database is not null && database.PageSize != command.PageSize))
        {
            return $"has pages of {command.PageSize} bytes, and the database has {database?.PageSize ?? 0}";
        }

        if (command.Size == 0)
        {
            return "would leave the database without a page";
        }

        return ValidatePages(command, ref pending) ?? ValidateSize(command, database, pending);
    }

    private string? ValidatePages(in PageCommand command, ref OpenCommit pending)
    {
        int first = -1;
        for (int position = 0; position < command.Pages.Count; position++)
        {
            uint number = command.Pages[position];
            if (number == 0 || number > command.Size)
            {
                return $"has page {number}, and the database {command.Size} pages afterwards";
            }

            first = number == 1 ? position : first;
        }

        // Decompress all pages although we inspect only page 1, so that a command with undecodable pages is rejected
        // here.
        long bytes = (long)command.Pages.Count * command.PageSize;
        _unpacked = _unpacked.Length < bytes && bytes <= BytesMax ? new byte[bytes] : _unpacked;
        if (bytes > BytesMax || !command.Pages.TryUnpack(_unpacked.AsSpan(0, (int)bytes)))
        {
            return "has pages that can't be unpacked";
        }

        if (first >= 0)
        {
            if (FirstPage.ReadSize(_unpacked.AsSpan(first * command.PageSize, command.PageSize)) is not { } size)
            {
                return "has a first page that isn't SQLite's";
            }

            pending = pending with { SizeInHeader = size };
        }

        return null;
    }

    // SQLite rewrites the first page whenever the database size changes.
    private static string? ValidateSize(in PageCommand command, PageDatabase? database, OpenCommit pending)
    {
        if (command.Kind != PageCommandKind.Commit)
        {
            return null;
        }

        return pending.SizeInHeader is { } headerSize && headerSize != command.Size
                ? $"leaves {command.Size} pages, and its first page says {headerSize}"
            : pending.SizeInHeader is null && database?.Size != command.Size
                ? $"changes the size from {database?.Size ?? 0} to {command.Size} pages without the first page"
            : null;
    }
}
