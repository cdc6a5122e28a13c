namespace Graft.Simulation.Core;

/// <summary>The kinds of event in a <see cref="World"/>.</summary>
internal enum EventKind : byte
{
    None,

    // Node events. They wait while the node is paused, and are dropped if the node crashes. Deliveries are the
    // exception: they reach the next incarnation.
    Deliver,
    Tick,
    DiskDone,
    Load,
    Turn,
    Fetch,
    ClientPropose,
    ClientRead,
    ApplyAgain,
    Watch,
    ResumeCampaign,
    Transfer,
    Campaign,
    Unreachable,
    PauseSeen,
    EarlyTick,
    TakeSnapshot,
    OfferInstead,
    ChangeMembers,
    FailStorage,

    // Events that the simulator handles itself, even while the node is paused.
    Resume,
    Restart,
    CrashNow,
    Heal,
    Clog,
    Cut,
    Mute,
    Release,
    Ask,
    Nemesis,
    Client,
    Sweep,
    Act,
    LosePower,
}
