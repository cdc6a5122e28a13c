using System.Text;
using Graft.DatabasePages;
using Graft.Network;
using Graft.Supervisor;

namespace Graft.Programs;

/// <summary>Passes the supervisor's messages about databases to each database's queue.</summary>
/// <param name="run">The run that the commits belong to.</param>
/// <param name="databases">The run's databases.</param>
/// <param name="link">The connection to the supervisor.</param>
/// <param name="control">Ends the run.</param>
/// <param name="refused">Called with the reason when a commit is rejected.</param>
internal sealed class CommitRouter(
    PageRun run,
    RunDatabases databases,
    SupervisorLink link,
    IRunControl control,
    Action<string> refused
) : IAsyncDisposable
{
    private readonly CancellationTokenSource _ended = new();

    // The supervisor reuses the position of a database that the application has deleted.
    private readonly (CommitQueue Queue, Task Running)?[] _queues = new (CommitQueue, Task)?[byte.MaxValue + 1];

    /// <summary>Returns whether <see cref="AddAsync"/> handles messages of this kind.</summary>
    internal static bool Handles(SupervisorMessage kind) =>
        kind
            is SupervisorMessage.Database
                or SupervisorMessage.Pages
                or SupervisorMessage.Dropped
                or SupervisorMessage.Audit
                or SupervisorMessage.Foreign;

    /// <summary>Waits for the queued messages. Call this after the supervisor's last message.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        (CommitQueue Queue, Task Running)[] queues = [.. _queues.OfType<(CommitQueue, Task)>()];
        Array.ForEach(queues, static each => each.Queue.End());
        await Task.WhenAll(queues.Select(static each => each.Running));
        _ended.Dispose();
    }

    /// <summary>Takes ownership of a message, and waits while its database's queue is full.</summary>
    /// <exception cref="IOException">The message is invalid.</exception>
    internal async ValueTask AddAsync(ReceivedSupervisorMessage message)
    {
        int position = message.Header.Database;
        if (message.Kind == SupervisorMessage.Foreign)
        {
            using (message)
            {
                string[] parts = message.Text.Split('\0', 2);
                string name = NameOf(position, parts[0]);
                databases.MarkForeign(name);
                control.Foreign(name, parts[^1]);
                return;
            }
        }

        if (message.Kind == SupervisorMessage.Database)
        {
            ReadOnlyMemory<byte> reported = DatabaseMessage.Read(message.Body.Span).Name;
            string name = NameOf(position, Encoding.UTF8.GetString(reported.Span));
            if (message.IsYes)
            {
                // The file is empty, and its first transaction is about to write it.
                databases.Hints?.Add(FileHint.Promoted, 0, TreePath.Of(name));
            }

            await BindAsync(position, name);
        }

        CommitQueue queue = _queues[position]?.Queue
            ?? throw new IOException($"The supervisor sent pages for the unknown database {position}.");
        ValueTask added;
        using (InlineWork.GatherInEvent())
        {
            added = queue.AddAsync(message);
        }

        await added;
    }

    // A named database keeps its name even if its file is a link to a file with another name.
    private string NameOf(int position, string reported) =>
        position < databases.Named.Count ? databases.Named[position] : reported;

    private async Task BindAsync(int position, string name)
    {
        for (int other = 0; other < _queues.Length; other++)
        {
            // End the position's previous database, and this database's queue at its previous position.
            if (_queues[other] is (CommitQueue old, Task running) && (other == position) != (old.Name == name))
            {
                _queues[other] = null;
                old.End();
                await running;
            }
        }

        if (_queues[position] is null)
        {
            var queue = new CommitQueue(run, name, databases, link, control) { Refused = refused };
            _queues[position] = (queue, queue.RunAsync(_ended.Token));
        }
    }
}
