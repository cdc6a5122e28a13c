using Graft;

namespace Theatre;

internal sealed record Reserve(string Seat, string Guest);

internal sealed class Seats : IStateMachine<Reserve, string>
{
    private Dictionary<string, string> _guests = [];

    public int Taken => _guests.Count;

    public string Apply(Reserve command, AppliedAt at) =>
        _guests.TryAdd(command.Seat, command.Guest)
            ? $"{command.Seat} is yours"
            : $"{command.Seat} is {_guests[command.Seat]}'s";

    public void Save(Stream snapshot) => JsonSnapshot.Save(snapshot, _guests);

    public void Load(Stream snapshot) => _guests = JsonSnapshot.Load<Dictionary<string, string>>(snapshot);
}
