namespace Graft.Run.Files;

/// <summary>
/// Streams a transaction to the log. Uses only as much memory as one part, however large the transaction is.
/// </summary>
internal sealed class PageCommit(PageLog log, PageCommand command, CancellationToken runCancellation)
{
    private PageCommand _next = command;

    /// <summary>A human-readable reason that the last part was not accepted.</summary>
    internal string Reason { get; private set; } = "";

    /// <summary>Sends pages and waits for the outcome. Calls must not overlap.</summary>
    /// <param name="numbers">The page numbers. If a number repeats within a transaction, the later page wins.</param>
    /// <param name="pages">The concatenated pages.</param>
    /// <param name="isLast">Whether these pages commit the transaction.</param>
    /// <returns>The outcome. Anything other than <see cref="PageOutcome.Done"/> ends the transaction.</returns>
    internal async ValueTask<PageOutcome> SendAsync(
        ReadOnlyMemory<uint> numbers,
        ReadOnlyMemory<byte> pages,
        bool isLast
    )
    {
        int sent = 0;
        do
        {
            (ReadOnlyMemory<byte> bytes, int count) = Encode(
                numbers.Span[sent..],
                pages.Span[(sent * _next.PageSize)..],
                isLast
            );
            sent += count;
            (PageOutcome outcome, Reason) = await log.SendAsync(bytes, runCancellation);
            _next = _next with { Part = _next.Part + 1 };
            if (outcome == PageOutcome.Refused && _next.Part > 1)
            {
                // Drop the earlier parts, which would otherwise remain until this database's next transaction.
                await DropAsync();
            }

            if (outcome != PageOutcome.Done)
            {
                return outcome;
            }
        } while (sent < numbers.Length);
        return PageOutcome.Done;
    }

    /// <summary>
    /// Abandons the transaction, for example because the application exited in the middle of a commit.
    /// </summary>
    internal async ValueTask<PageOutcome> DropAsync()
    {
        if (_next.Part == 0)
        {
            return PageOutcome.Done;
        }

        return (await log.SendAsync(_next.EncodeDrop(), runCancellation)).Outcome;
    }

    /// <summary>Encodes a whole transaction, or returns nothing if it needs more than one command.</summary>
    internal ReadOnlyMemory<byte> EncodeWhole(ReadOnlySpan<uint> numbers, ReadOnlySpan<byte> pages) =>
        Encode(numbers, pages, isLast: true) is var (command, count) && count == numbers.Length ? command : default;

    // Encodes as many pages as fit in a command. The compressed size is unknown in advance, so try all pages first and
    // fall back to a count that is certain to fit.
    private (ReadOnlyMemory<byte> Command, int Count) Encode(
        ReadOnlySpan<uint> numbers,
        ReadOnlySpan<byte> pages,
        bool isLast
    )
    {
        int head = PageCommand.HeadSize(_next.Database);
        int maxBytes = log.Writer.CommandBytesMax;
        int safeCount = Math.Max(1, (maxBytes - head - PageSet.HeadBytes) / (sizeof(uint) + _next.PageSize));
        for (int count = numbers.Length; ; count = safeCount)
        {
            byte[] bytes = new byte[head + PageSet.SizeMax(count, _next.PageSize)];
            int length = head + PageSet.Write(numbers[..count], pages[..(count * _next.PageSize)], bytes.AsSpan(head));
            if (length <= maxBytes || count <= safeCount)
            {
                bool isEnd = isLast && count == numbers.Length;
                (_next with { Kind = isEnd ? PageCommandKind.Commit : PageCommandKind.Part }).WriteHead(bytes);
                return (bytes.AsMemory(0, length), count);
            }
        }
    }
}
