using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Tests.Machines;

/// <summary>Tests the entry formats of docs/internals/effects.md.</summary>
public sealed class EffectsFormatTests
{
    // Released versions stop at any flags above 3, which the second byte holds.
    [Fact]
    public void The_entry_formats_never_change()
    {
        var log = new EffectsLog();

        log.Part(3, 2, 4, "p");
        log.Effects(3, 2, "e", confirmed: 1, parts: 5, session: 6, sequence: 7, result: "rr", command: "c");

        const string Ids = "0100000000000000" + "0300000000000000" + "0100000000000000" + "0200000000000000";
        Assert.Equal(
            [
                "0108" + "0100000000000000" + "0000000000000000" + Ids + "04000000" + "00" + "70",
                "0105"
                    + "0200000000000000"
                    + "6600000000000000"
                    + ("0600000000000000" + "0700000000000000" + "0000000000000000" + "0000000000000000")
                    + (Ids + "0100000000000000" + "0100000000000000")
                    + ("05000000" + "01000000" + "02000000" + "01" + "65" + "7272" + "63"),
            ],
            log.Entries.Select(static entry => Convert.ToHexString(entry.Payload.Span))
        );
    }

    [Theory]
    [InlineData(10, 10, 893, 1)]
    [InlineData(10, 11, 893, 2)]
    [InlineData(969, 0, 896, 2)]
    [InlineData(969, 1, 896, 3)]
    [InlineData(10, 3000, 0, 5)]
    [InlineData(2000, 10, 0, 4)]
    public void Effects_and_results_that_do_not_fit_beside_the_command_overflow(
        int effects,
        int result,
        int command,
        int entries
    ) => WorldContext.Run(1, async world =>
        {
            static string Text(int length) =>
                string.Concat(Enumerable.Range(0, length).Select(i => (char)('a' + ((i + length) % 23))));
            var log = new EffectsLog();
            ulong session = log.OpenSession();
            log.Effects(
                1,
                0,
                Text(effects),
                session: session,
                sequence: 1,
                result: Text(result),
                command: Text(command)
            );
            ToyApplier toy = await ToyApplier.OpenAsync(world);
            string[] seen = [];
            toy.Machine.OnStage = static _ => Assert.Fail("The state machine must not see overflow parts.");
            toy.Machine.OnApply = each =>
                seen = [TestCluster.Text(each.Effects), TestCluster.Text(each.Result), TestCluster.Text(each.Command)];

            await toy.ApplyAsync(log);

            Assert.Equal([Text(effects), Text(result), Text(command)], seen);
            Assert.Equal(entries, log.Entries.Count - 1);
            Assert.All(log.Entries, static entry =>
                Assert.InRange(entry.Payload.Length, 0, EffectsLog.PayloadBytesMax)
            );
        });

    [Fact]
    public void Log_tools_show_the_logged_command()
    {
        var log = new EffectsLog();
        log.Part(1, 0, 0, "part");
        log.Effects(1, 0, "effects", command: "INSERT");
        log.Effects(2, 1, "effects", command: "");

        Assert.Equal(
            ["part 1 of a large write", "INSERT", "effects of a write whose command is not logged"],
            log.Entries.Select(static entry => EntryText.Describe(entry.Kind, entry.Payload, TestCluster.Text))
        );
        Assert.Equal(
            [false, true, false],
            log.Entries.Select(static entry => EntryEnvelope.TryReadCommand(entry.Payload, out _))
        );
        Assert.All(log.Entries, static entry => Assert.NotNull(EntryText.TimeOf(entry.Kind, entry.Payload)));
    }

    [Fact]
    public void A_damaged_entry_is_refused_or_read_within_its_bounds()
    {
        var log = new EffectsLog();
        log.Part(1, 0, 0, "");
        log.Effects(1, 0, "effects", session: 1, sequence: 1, command: "");

        foreach (StoredEntry entry in log.Entries)
        {
            for (int at = 0; at < entry.Payload.Length; at++)
            {
                Assert.False(EntryEnvelope.TryRead(entry.Payload[..at], out _, out _));
                foreach (byte flip in (byte[])[1, 4, 8, 12, 0x7F, 0x80])
                {
                    byte[] damaged = entry.Payload.ToArray();
                    damaged[at] ^= flip;
                    Assert.NotNull(EntryText.Describe(EntryKind.Command, damaged, TestCluster.Text));
                }
            }
        }
    }
}
