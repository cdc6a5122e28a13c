using Graft.NodeProcess;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Tests the oracle itself: it must detect a ledger that contradicts the outcomes reported to clients.
/// </summary>
public sealed class ClientAccountTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("1 2 4", "")]
    [InlineData("1 2 4 5", "")]
    [InlineData("1 4", "client 7: number 2 was acknowledged, and is lost")]
    [InlineData("1 2 3 4", "client 7: number 3 was rejected, and is applied")]
    [InlineData("1 2 4 2", "client 7: 1 numbers were applied twice")]
    [InlineData("1 2 4 6", "client 7: number 6 was applied, and never sent")]
    public void Lost_duplicate_rejected_and_unsent_writes_are_detected(string applied, string expected)
    {
        var account = new ClientAccount(7);
        account.Note(1, CallOutcome.Done);
        account.Note(2, CallOutcome.Done);
        account.Note(3, CallOutcome.Rejected);
        account.Note(4, CallOutcome.Done);
        account.Note(5, CallOutcome.Unknown);
        var ledger = new NumberRuns();
        foreach (string number in applied.Split(' '))
        {
            ledger.Add(ulong.Parse(number, System.Globalization.CultureInfo.InvariantCulture));
        }

        Assert.Equal(expected, string.Join('\n', account.Compare(NumberRuns.Parse(ledger.ToString()))));
    }
}
