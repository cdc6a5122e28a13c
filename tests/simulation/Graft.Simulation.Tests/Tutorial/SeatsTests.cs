using Graft.Simulation.Nodes;

namespace Theatre;

public sealed class SeatsTests
{
    [Fact]
    public void A_seat_is_promised_to_one_guest_whatever_fails()
    {
        SimulationReport report = MachineSimulation
            .Of<Seats, Reserve, string>(
                machine: () => new Seats(),
                command: random => new Reserve($"seat {random.Next(1, 200)}", $"guest {random.Next(1, 1000)}"),
                read: seats => seats.Taken
            )
            .Run(seeds: Graft.Testing.TestTier.Size(quick: 2, all: 4, soak: 10));

        Assert.True(report.IsLinearizable, report.ToString());
    }
}
