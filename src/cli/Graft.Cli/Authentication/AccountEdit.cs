using System.CommandLine;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Shared logic for changing users and tokens: reads the account list, submits a change based on that list, and retries
/// after a concurrent modification.
/// </summary>
internal static class AccountEdit
{
    private const int AttemptsMax = 5;

    internal static Option<bool> DryRun() =>
        new("--dry-run") { Description = "Show what would change without applying it" };

    internal static Task<AccountList> ListAsync(Connection connection, CancellationToken cancellation) =>
        connection.CallAsync(
            CallKind.Read,
            async (client, cancel) =>
                SqlWire.DecodeAccounts(
                    (await client.QueryAsync(SqlWire.EncodeAccountsQuery(), default, default, cancel)).Answer
                ),
            cancellation
        );

    /// <summary>Applies a change. A dry run only describes the change.</summary>
    /// <param name="connection">The command's client.</param>
    /// <param name="isDryRun">Whether to skip applying the change.</param>
    /// <param name="make">
    /// Builds the change and a description from the account list. Throws if the change is invalid for that list.
    /// </param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>A description of the change.</returns>
    internal static async Task<string> MakeAsync(
        Connection connection,
        bool isDryRun,
        Func<AccountList, (AccountChange Change, string What)> make,
        CancellationToken cancellation
    )
    {
        for (int attempt = 1; ; attempt++)
        {
            AccountList list = await ListAsync(connection, cancellation);
            (AccountChange change, string description) = make(list);
            if (isDryRun)
            {
                return description;
            }

            SqlAnswer answer = await connection.CallAsync(
                CallKind.Write,
                async (client, cancel) =>
                    SqlWire.DecodeAnswer((await client.WriteAsync(SqlWire.Encode(change), default, cancel)).Answer),
                cancellation
            );
            if (answer.Refusal is not { } refusal)
            {
                return description;
            }

            if (attempt == AttemptsMax || (await ListAsync(connection, cancellation)).Revision == list.Revision)
            {
                throw Refused(refusal.Message);
            }
        }
    }

    internal static async Task<int> ReportAsync(Invocation run, bool isDryRun, string description)
    {
        await run.Terminal.PrintAsync(
            run.IsJson ? JsonText.OfKind("AccountsChanged", json =>
                {
                    json.WriteString("change", description);
                    json.WriteBoolean("dryRun", isDryRun);
                })
            : isDryRun ? $"would {description}\nnothing was changed\n"
            : $"done: {description}\n"
        );
        return 0;
    }

    internal static FailureException Refused(string reason, params string[] hints) =>
        new(new Failure(FailureCode.Refused, reason) { Outcome = Outcome.NotApplied, Hints = [.. hints] });

    /// <exception cref="FailureException">No user has that name.</exception>
    internal static Account Find(AccountList list, string name) =>
        list.Accounts.GetValueOrDefault(name) ?? throw Refused($"the user '{name}' does not exist", "graft user list");
}
