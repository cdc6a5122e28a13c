namespace Graft.Network.Tests.Links;

/// <summary>Tests how recent the last acknowledged ping is, because quiesced groups wake up if it gets old.</summary>
public sealed class PingTests
{
    [Fact]
    public void Every_pong_counts_even_if_the_round_trip_exceeds_the_ping_interval() =>
        TestNetwork.Play(
            async town =>
            {
                TimeProvider time = town.World.Time;
                TimeSpan interval = TimeSpan.FromSeconds(1);
                var pings = new PingTimes(time, interval);
                (ulong Number, long At) previous = (pings.Next(), time.GetTimestamp());

                for (int i = 0; i < 4; i++)
                {
                    await town.World.DelayAsync(interval);
                    (ulong Number, long At) next = (pings.Next(), time.GetTimestamp());
                    pings.OnPong(previous.Number, wall: null);

                    Assert.Equal(previous.At, pings.AnsweredFrom);
                    previous = next;
                }
            },
            seeds: 1
        );
}
