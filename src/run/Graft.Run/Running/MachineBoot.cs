namespace Graft.Run;

/// <summary>The current boot of the operating system.</summary>
/// <param name="Id">A value that is unique to each boot, or empty if unknown.</param>
/// <param name="Started">When the system booted.</param>
internal readonly record struct MachineBoot(Guid Id, DateTimeOffset Started)
{
    // See random(4).
    private const string IdPath = "/proc/sys/kernel/random/boot_id";

    internal static MachineBoot Read() =>
        new(
            File.Exists(IdPath) && Guid.TryParse(File.ReadAllText(IdPath), out Guid id) ? id : Guid.Empty,
            TimeProvider.System.GetUtcNow() - TimeSpan.FromMilliseconds(Environment.TickCount64)
        );
}
