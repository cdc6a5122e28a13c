using System.Diagnostics;
using Graft.Sqlite;

namespace Graft.Bench.Transactions;

/// <summary>
/// Runs the same transactions on a local SQLite file. Each client is a thread with its own connection and prepared
/// statements.
/// </summary>
internal sealed class LocalFile
{
    // Every commit is synced. A client waits up to a minute for a lock. The timeout is set first, because the other
    // pragmas read the file, which fails with SQLITE_BUSY_RECOVERY while another client rebuilds the WAL index.
    private const string Settings = "PRAGMA busy_timeout=60000; PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL";

    private readonly string _path;

    /// <summary>Creates the database file.</summary>
    internal LocalFile(string path, IEnumerable<string> tables)
    {
        _path = path;
        using SqliteConnection connection = Open();
        foreach (string table in tables)
        {
            connection.Execute(table);
        }
    }

    /// <summary>Runs the clients for one round.</summary>
    internal async Task<TransactionFigures> RunAsync(
        IReadOnlyList<TransactionScript> clients,
        TransactionsArguments arguments,
        CancellationToken cancellation
    )
    {
        var window = new LoadWindow(arguments.Commits);
        TransactionTally[] tallies = [.. clients.Select(static _ => new TransactionTally())];
        Task load = Task.WhenAll(
            clients.Select(
                (script, client) =>
                    Task.Factory.StartNew(
                        () => Run(script, window, tallies[client]),
                        CancellationToken.None,
                        TaskCreationOptions.LongRunning,
                        TaskScheduler.Default
                    )
            )
        );
        double measured = await window.RunAsync(load, arguments.Seconds, cancellation);
        var all = new TransactionTally();
        Array.ForEach(tallies, all.Add);
        return all.Figures(measured);
    }

    private void Run(TransactionScript script, LoadWindow window, TransactionTally tally)
    {
        using SqliteConnection connection = Open();
        var prepared = new Dictionary<string, SqliteStatement>(StringComparer.Ordinal);
        try
        {
            while (!window.IsOver(tally.Committed))
            {
                script.Renew();
                long began = Stopwatch.GetTimestamp();
                Timed(TransactionTally.Request.Begin, new ScriptStatement("BEGIN IMMEDIATE", false));
                long last = 0;
                for (int step = 0; script.Next(step, last) is { } statement; step++)
                {
                    last = Timed(TransactionTally.Request.Statement, statement);
                }

                Timed(TransactionTally.Request.Commit, new ScriptStatement("COMMIT", false));
                if (window.IsMeasured)
                {
                    tally.NoteCommitted(Stopwatch.GetTimestamp() - began, isFirstTry: true);
                }
            }
        }
        finally
        {
            foreach (SqliteStatement statement in prepared.Values)
            {
                statement.Dispose();
            }
        }

        long Timed(TransactionTally.Request request, in ScriptStatement statement)
        {
            long began = Stopwatch.GetTimestamp();
            if (!prepared.TryGetValue(statement.Sql, out SqliteStatement? ready))
            {
                ready = connection.Prepare(statement.Sql);
                prepared.Add(statement.Sql, ready);
            }

            long answer = Execute(connection, ready, statement);
            if (window.IsMeasured)
            {
                tally.Note(request, Stopwatch.GetTimestamp() - began);
            }

            return answer;
        }
    }

    private static unsafe long Execute(SqliteConnection connection, SqliteStatement ready, in ScriptStatement statement)
    {
        for (int i = 0; i < statement.Values.Length; i++)
        {
            ready.BindInteger(i + 1, statement.Values[i]);
        }

        if (!statement.IsQuery)
        {
            ready.Run();
            return connection.Library.LastInsertRowId(connection.Handle);
        }

        long first = ready.StepOrThrow() ? ready.Integer(0) : 0;
        ready.Run();
        return first;
    }

    private SqliteConnection Open()
    {
        var connection = SqliteConnection.Open(
            SqliteLibrary.Load(path: null),
            _path,
            OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
            vfs: null
        );
        connection.Execute(Settings);
        return connection;
    }
}
