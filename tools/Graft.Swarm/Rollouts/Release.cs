using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Graft.Swarm;

/// <summary>A release of an application with typed commands. Its state lists the meaning of each command.</summary>
/// <param name="Number">The position in <see cref="All"/>.</param>
/// <param name="CreateMachine">Creates the state machine.</param>
/// <param name="Write">
/// Given a key and the number of the release whose addition the command uses, returns the command and its meaning.
/// </param>
internal sealed record Release(
    int Number,
    Func<IStateMachine> CreateMachine,
    Func<int, int, (byte[] Command, string Meaning)> Write
)
{
    /// <summary>
    /// Release 1 adds an optional property. Release 2 adds a kind of command and a nested property, and changes a
    /// default.
    /// </summary>
    internal static readonly Release[] All =
    [
        Of<ICommand0>(0, static (key, _) => new Put0(key, [new Place("home")])),
        Of<ICommand1>(1, static (key, uses) => new Put1(key, [new Place("home")], Note: uses == 1 ? "noted" : null)),
        Of<ICommand2>(2, static (key, uses) =>
            uses == 2 ? new Drop(key) : new Put2(key, [new Place2("home")], Note: uses == 1 ? "noted" : null)
        ),
    ];

    internal interface ICommand
    {
        string Describe();
    }

    [JsonDerivedType(typeof(Put0), "put")]
    internal interface ICommand0 : ICommand;

    [JsonDerivedType(typeof(Put1), "put")]
    internal interface ICommand1 : ICommand;

    [JsonDerivedType(typeof(Put2), "put")]
    [JsonDerivedType(typeof(Drop), "drop")]
    internal interface ICommand2 : ICommand;

    private static Release Of<T>(int number, Func<int, int, T> create)
        where T : ICommand
    {
        var codec = new JsonCodec<T, int>(Json<T>(), Json<int>());
        return new Release(
            number,
            () => new TypedStateMachine<T, int>(new Journal<T>(), codec),
            (key, uses) => (codec.WriteCommand(create(key, uses)), create(key, uses).Describe())
        );
    }

    private static JsonTypeInfo<T> Json<T>() => JsonSerializerOptions.Web.GetTypeInfo<T>();

    internal sealed record Place(string Name);

    internal sealed record Place2(string Name)
    {
        public string Country { get; init; } = "NO";
    }

    internal sealed record Put0(int Key, Place[] Places, int Factor = 1) : ICommand0
    {
        public string Describe() => $"<{Key} {Places[0].Name} {Factor} >";
    }

    internal sealed record Put1(int Key, Place[] Places, string? Note = null, int Factor = 1) : ICommand1
    {
        public string Describe() => $"<{Key} {Places[0].Name} {Factor} {Note}>";
    }

    internal sealed record Put2(int Key, Place2[] Places, string? Note = null, int Factor = 2) : ICommand2
    {
        public string Describe() => $"<{Key} {Places[0].Name} {Factor} {Note}>";
    }

    internal sealed record Drop(int Key) : ICommand2
    {
        public string Describe() => $"<{Key} dropped>";
    }

    private sealed class Journal<T> : IStateMachine<T, int>, IRemoteQueries<int, string>
        where T : ICommand
    {
        private string _state = "";

        public int Apply(T command, AppliedAt at) => (_state += command.Describe()).Length;

        public string Answer(int query) => _state;

        public void Save(Stream snapshot) => snapshot.Write(Encoding.UTF8.GetBytes(_state));

        public void Load(Stream snapshot)
        {
            using var reader = new StreamReader(snapshot, leaveOpen: true);
            _state = reader.ReadToEnd();
        }
    }
}
