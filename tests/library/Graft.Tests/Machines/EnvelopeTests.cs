using System.Text.Json;
using Graft.Tests.Support;

namespace Graft.Tests.Machines;

/// <summary>Tests external programs whose callers wrap each command in an envelope, here a leading colon.</summary>
public sealed class EnvelopeTests
{
    private static readonly ExternalEnvelope Colon = new(Open, Open);

    [Fact]
    public void A_one_shot_program_gets_only_unwrapped_commands() => WorldContext.Run(1, async world =>
        {
            var host = new TestProgramHost { Run = _ => TestProgramHost.End(0, "ok") };
            var harness = new ApplierHarness(world, new OneShotMachine(host, new ExternalOptions { Envelope = Colon }));

            await harness.ApplyAsync([EntryLog.Command(1, ":one"), EntryLog.Command(2, "two")], 2, () => 2);

            Assert.Equal(
                ["", "one"],
                host.Arguments.Select(static argument => JsonElement.Parse(argument).GetProperty("data").GetString())
            );
            Assert.Equal((0, 1), (AnswerTo(harness, 1).Status, AnswerTo(harness, 2).Status));
            Assert.Contains("a program, which takes a text", AnswerTo(harness, 2).Text, StringComparison.Ordinal);
        });

    [Fact]
    public void A_long_lived_program_gets_valid_commands_in_order() => WorldContext.Run(1, async world =>
        {
            var host = new TestProgramHost
            {
                Program = () =>
                    asked =>
                        [
                            asked.GetProperty("op").GetString() == "hello"
                                ? """{"protocol":1}"""
                                : "{\"answers\":["
                                    + string.Join(
                                        ',',
                                        asked
                                            .GetProperty("commands")
                                            .EnumerateArray()
                                            .Select(static command => $"\"{command.GetProperty("data")}!\"")
                                    )
                                    + "]}",
                        ],
            };
            var harness = new ApplierHarness(world, new LongLivedMachine(host, Colon));

            await harness.ApplyAsync(
                [
                    EntryLog.Command(1, "no"),
                    EntryLog.Command(2, ":two"),
                    EntryLog.Command(3, "no"),
                    EntryLog.Command(4, ":four"),
                ],
                4,
                () => 4
            );

            Assert.Equal(["two!", "four!"], new[] { AnswerTo(harness, 2).Text, AnswerTo(harness, 4).Text });
            Assert.Equal((1, 1), (AnswerTo(harness, 1).Status, AnswerTo(harness, 3).Status));
        });

    // Not a conditional expression: there, null would convert to an empty ReadOnlyMemory instead of a null result.
    private static ReadOnlyMemory<byte>? Open(ReadOnlyMemory<byte> sent)
    {
        if (sent.Span is [(byte)':', ..])
        {
            return sent[1..];
        }

        return null;
    }

    private static ExternalAnswer AnswerTo(ApplierHarness harness, ulong index) =>
        ExternalAnswer.Read(harness.Outcomes[index].Answer);
}
