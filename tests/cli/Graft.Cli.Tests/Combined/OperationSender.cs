using Graft.Consensus;

namespace Graft.Cli.Tests;

/// <summary>Sends an <see cref="Operation"/> through its protocol, and records what the client may conclude.</summary>
/// <remarks>The first and the last statement each insert a row into the ledger of the database.</remarks>
internal sealed class OperationSender(CombinedRun run, CombinedCluster cluster)
{
    /// <summary>Returns whether the operation was acknowledged without an error.</summary>
    internal async Task<bool> SendAsync(Operation operation)
    {
        (AuditedDatabase database, int first, int last) = (operation.Database, run.NextNumber(), run.NextNumber());
        string[] statements =
        [
            $"INSERT INTO ledger VALUES ({first})",
            .. operation.Statements,
            $"INSERT INTO ledger VALUES ({last})",
        ];
        Term term = await TermOfAsync(database);
        run.Log($"{database.Name}: {operation.Protocol} {operation.Kind}");
        Dictionary<string, Exception> errors = await ExecuteAsync(operation, statements);
        await (operation.Fault is null ? Task.CompletedTask : cluster.WaitForStartupAsync());

        // A failed statement can roll back its transaction, and the later statements then commit by themselves.
        bool isLastCommitted =
            !operation.RollsBack && !errors.ContainsKey(statements[^1]) && !errors.ContainsKey("COMMIT");
        if (errors.Count == 0)
        {
            database.Expect(first, !operation.RollsBack);
            database.Expect(last, !operation.RollsBack);
        }
        else if (operation.Begin is not null && errors.Keys.All(static sql => sql == "COMMIT"))
        {
            database.ExpectBothOrNeither(first, last);
        }
        else
        {
            bool isKnown = operation is { Protocol: not Feature.Shell, Kind: not Feature.Batch };
            database.Expect(
                first,
                isKnown && operation.Kind is null && !errors.ContainsKey(statements[0]) ? true : null
            );
            database.Expect(last, isKnown && operation.Kind is not null && isLastCommitted ? true : null);
        }

        if (errors.Count > 0)
        {
            bool isExplained = operation is { MayFail: true } or { Rival: not null } or { Fault: not null };
            Assert.True(
                isExplained || term != await TermOfAsync(database),
                $"A valid operation failed: {errors.First()}"
            );
        }
        else if (!operation.RollsBack)
        {
            database.Succeeded.Add([
                operation.Protocol,
                .. operation.Features,
                .. operation.Kind is { } kind ? [kind] : (Feature[])[],
            ]);
        }

        return errors.Count == 0;
    }

    // Returns the errors by statement.
    private async Task<Dictionary<string, Exception>> ExecuteAsync(Operation operation, string[] statements)
    {
        var errors = new Dictionary<string, Exception>(StringComparer.Ordinal);
        if (operation is { Begin: null, Fault: { } early })
        {
            await cluster.InjectAsync(early, operation.Database);
        }

        await using ProtocolClient client = await ProtocolClient.OpenAsync(
            operation.Protocol,
            cluster,
            run.Pick(cluster.Servers),
            operation.Database
        );
        await SendEachAsync(operation.Prelude, operation.Begin);
        await (
            operation.Kind == Feature.Batch
                ? TryAsync(string.Join("; ", statements), () => client.ExecuteBatchAsync(statements))
                : SendEachAsync(statements)
        );
        if (operation.Rival is { } rival)
        {
            await SendAsync(new(operation.Database, operation.Protocol, null) { Statements = rival });
        }

        if (operation.Begin is not null)
        {
            await (operation.Fault is { } fault ? cluster.InjectAsync(fault, operation.Database) : Task.CompletedTask);
            await SendEachAsync(operation.RollsBack ? "ROLLBACK" : "COMMIT");
        }

        await TryAsync("-- end", client.FlushAsync);
        return errors;

        async Task SendEachAsync(params string?[] all)
        {
            foreach (string sql in all.OfType<string>())
            {
                await TryAsync(sql, () => client.ExecuteAsync(sql));
            }
        }

        async Task TryAsync(string sql, Func<Task> send)
        {
            run.Log($"  {sql}");
            if (await Record.ExceptionAsync(send) is { } error)
            {
                run.Log($"    {error.Message.ReplaceLineEndings(" ")}");
                errors[sql] = error;

                // No fault or input excuses an internal error of a client or a node.
                Assert.False(
                    error is NullReferenceException or IndexOutOfRangeException or InvalidCastException
                        || error is HttpRequestException { StatusCode: System.Net.HttpStatusCode.InternalServerError },
                    $"{error}"
                );
            }
        }
    }

    private async Task<Term> TermOfAsync(AuditedDatabase database) =>
        (await (await cluster.FindAsync(database.Name)).Group.StatusAsync()).Term;
}
