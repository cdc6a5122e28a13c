using System.Globalization;

namespace Graft.Archive;

/// <summary>
/// Formats numbers and times for object names, with a fixed width so that the names sort correctly as strings.
/// </summary>
internal static class NameText
{
    internal const string Tail = "tail";
    internal const string Log = "log";
    internal const string Base = "base";
    internal const string Skip = "skip";
    internal const string Heartbeat = "heartbeat";
    internal const string Engines = "engines";
    internal const string Metadata = "metadata";
    internal const string Databases = "databases";
    internal const string Created = "created";
    internal const string Dropped = "dropped";
    internal const string Days = "days";
    internal const string Encryption = "encryption";
    internal const string On = "on";
    internal const string Off = "off";

    private const string TimeFormat = "yyyyMMdd'T'HHmmssfffffff";

    internal static string Of(ulong value) => value.ToString("x16", CultureInfo.InvariantCulture);

    internal static string Of(DateTimeOffset time) =>
        time.ToUniversalTime().ToString(TimeFormat, CultureInfo.InvariantCulture);

    internal static bool TryRead(string text, out ulong value) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out value);

    internal static bool TryRead(string text, out DateTimeOffset time) =>
        DateTimeOffset.TryParseExact(
            text,
            TimeFormat,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out time
        );
}
