using Graft.Consensus;

namespace Graft.Tests.Machines;

public sealed class StagedCommandsTests
{
    private readonly StagedCommands _staged = new();

    public StagedCommandsTests()
    {
        for (int i = 0; i < 3; i++)
        {
            _staged.Add(new ResultSlot(i, 0, 0), default, new AppliedAt(new LogIndex(10 + (ulong)i), default, 0));
        }
    }

    [Fact]
    public void A_failure_before_the_batch_is_applied_has_no_suspects() =>
        Assert.Null(_staged.FindSuspects(new IOException("It threw.")));

    [Fact]
    public async Task The_whole_batch_is_suspected_unless_the_failure_identifies_a_command()
    {
        NotSupportedException failure = await Assert.ThrowsAsync<NotSupportedException>(() =>
            _staged.ApplyAsync(new NoStateMachine(), new ApplyWork(), new SessionTable()).AsTask()
        );

        Assert.Equal((10UL, 12UL), Suspects(failure));
        Assert.Equal((11UL, 11UL), Suspects(new CommandFailedException(1, failure)));
        Assert.Equal((12UL, 12UL), Suspects(new IOException("It threw.") { Data = { ["Graft.Position"] = 2 } }));
    }

    private (ulong First, ulong Last) Suspects(Exception failure) =>
        _staged.FindSuspects(failure) is { } found ? (found.First.Value, found.Last.Value) : default;
}
