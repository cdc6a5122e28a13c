using Graft.Consensus;

namespace Graft.Tests;

public sealed class StatePositionTests
{
    // A leader predicts the timestamps of its executions from the log time.
    [Fact]
    public void A_late_report_of_a_capture_changes_only_the_durable_index()
    {
        var batch = new StatePosition(new EntryId(new Term(1), new LogIndex(9)), new LogIndex(2), 90, LogTime: 900);
        var capture = new StatePosition(new EntryId(new Term(1), new LogIndex(7)), new LogIndex(7), 70, LogTime: 700);

        Assert.Equal(batch with { Durable = capture.Durable }, batch.Merge(capture, batch.Applied.Index));
        Assert.Equal(batch, capture.Merge(batch, capture.Applied.Index));
    }
}
