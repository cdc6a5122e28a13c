using System.CommandLine;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Shared logic for changing users and tokens: reads the account list, submits a change based on it, and retries after
/// a concurrent modification.
/// </summary>
internal static class AccountEdit
{
    private const int AttemptsMax = 5;

    internal static Option<bool> DryRun() =>
        new("--dry-run") { Description = "Print what would change, and change nothing" };

    internal static Task<AccountList> ListAsync(Connection connection, CancellationToken cancellation) =>
        connection.CallAsync(
            CallKind.Read,
            async (client, cancel) =>
                SqlWire.DecodeAccounts(
                    (await client.QueryAsync(SqlWire.EncodeAccountsQuery(), default, default, cancel)).Answer
                ),
            cancellation
        );

    /// <summary>Applies a change, or only describes it in a dry run.</summary>
    /// <param name="connection">The command's client.</param>
    /// <param name="isDryRun">Whether to skip applying the change.</param>
    /// <param name="make">
    /// Builds the change and its description from the account list. Throws if the change is invalid for that list.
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
            (AccountChange change, string what) = make(list);
            if (isDryRun)
            {
                return what;
            }

            SqlAnswer answer = await connection.CallAsync(
                CallKind.Write,
                async (client, cancel) =>
                    SqlWire.DecodeAnswer((await client.WriteAsync(SqlWire.Encode(change), default, cancel)).Answer),
                cancellation
            );
            if (answer.Refusal is not { } refusal)
            {
                return what;
            }

            if (attempt == AttemptsMax || (await ListAsync(connection, cancellation)).Revision == list.Revision)
            {
                throw Refused(refusal.Message);
            }
        }
    }

    internal static async Task<int> ReportAsync(Invocation run, bool isDryRun, string what)
    {
        await run.Terminal.Out.WriteAsync(
            run.IsJson ? JsonText.OfKind("AccountsChanged", json =>
                {
                    json.WriteString("change", what);
                    json.WriteBoolean("dryRun", isDryRun);
                })
            : isDryRun ? $"would {what}\nnothing was changed\n"
            : $"done: {what}\n"
        );
        return 0;
    }

    internal static FailureException Refused(string why, params string[] hints) =>
        new(new Failure(FailureCode.Refused, why) { Outcome = Outcome.NotApplied, Hints = [.. hints] });

    /// <exception cref="FailureException">No user has that name.</exception>
    internal static Account Find(AccountList list, string name) =>
        list.Accounts.GetValueOrDefault(name) ?? throw Refused($"there is no user '{name}'", "graft user list");
}
