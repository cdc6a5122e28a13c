namespace Graft.Server;

/// <summary>A WebSocket cursor: a batch that runs only as far as the client has fetched results.</summary>
/// <param name="stream">The stream to run on.</param>
/// <param name="steps">The steps of the batch.</param>
/// <param name="aborted">Canceled when the client disconnects.</param>
internal sealed class HranaCursor(HranaStream stream, IReadOnlyList<HranaStep> steps, CancellationToken aborted)
    : IAsyncDisposable
{
    // Caps the size of one fetch: clients request a thousand entries, which may be large.
    private const int BytesAtOnce = 1 << 20;

    private IAsyncEnumerator<HranaEntry>? _entries;
    private int _step = -1;

    private IAsyncEnumerator<HranaEntry> Entries =>
        _entries ??= stream.StreamAsync(steps, aborted).GetAsyncEnumerator(aborted);

    /// <summary>Responds to a request for the next entries.</summary>
    internal async ValueTask RespondAsync(HranaRequest request, HranaWriter writer, int id)
    {
        if (stream.Open() is { } error)
        {
            writer.WriteError(error, id);
            return;
        }

        writer.BeginResponse(request.Kind, id);
        writer.BeginEntries();
        writer.EndEntries(await FetchAsync(writer, request.EntriesMax));
        writer.EndResponse();
    }

    /// <summary>Runs the remaining steps, since the client sent them to be executed.</summary>
    internal async ValueTask CompleteAsync()
    {
        // A step has run once the step's first entry arrives, so the remaining entries of the last step aren't needed.
        while (_step < steps.Count - 1 && stream.Open() is null && await MoveNextAsync()) { }
    }

    public ValueTask DisposeAsync() => _entries?.DisposeAsync() ?? ValueTask.CompletedTask;

    // Returns true if there are no more entries.
    private async ValueTask<bool> FetchAsync(HranaWriter writer, long entriesMax)
    {
        for (long count = 0; count < entriesMax && writer.Output.WrittenCount < BytesAtOnce; count++)
        {
            if (!await MoveNextAsync())
            {
                return true;
            }

            writer.WriteEntry(Entries.Current);
        }

        return false;
    }

    private async ValueTask<bool> MoveNextAsync()
    {
        bool hasNext = await Entries.MoveNextAsync();
        _step = hasNext ? Entries.Current.Step : _step;
        return hasNext;
    }
}
