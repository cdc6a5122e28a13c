using System.Xml.Linq;
using Graft.Coordination;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.Logging;

namespace Graft.DataProtection;

/// <summary>Stores data protection keys and their revocations as entries of a replicated dictionary.</summary>
/// <remarks>
/// The framework calls the repository synchronously, but rarely: typically at startup and then once a day.
/// </remarks>
internal sealed partial class GraftXmlRepository(IReplicatedDictionary<string, KeyElement> elements, ILogger logger)
    : IDeletableXmlRepository
{
    private const int AttemptsMax = 3;

    public IReadOnlyCollection<XElement> GetAllElements() =>
        [.. Wait(ReadAsync).Select(static entry => XElement.Parse(entry.Value.Xml))];

    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);
        var stored = new KeyElement(element.ToString(SaveOptions.DisableFormatting));
        Wait(() => StoreAsync(stored, string.IsNullOrEmpty(friendlyName) ? $"{Guid.NewGuid()}" : friendlyName));
    }

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        ArgumentNullException.ThrowIfNull(chooseElements);
        Deletable[] all = [.. Wait(ReadAsync).Select(static entry => new Deletable(entry))];
        chooseElements(all);
        Deletable[] chosen = [.. all.Where(static element => element.DeletionOrder is not null)];
        return Wait(() => DeleteAsync(chosen.OrderBy(static element => element.DeletionOrder)));
    }

    // Run on the thread pool to avoid a deadlock: the work might otherwise need the context that is blocked here.
#pragma warning disable VSTHRD002
    private static T Wait<T>(Func<Task<T>> work) => Task.Run(work).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002

    private async Task<List<ReplicatedEntry<string, KeyElement>>> ReadAsync()
    {
        try
        {
            return await elements.ListAsync().ToListAsync();
        }
        catch (ReadFailedException exception)
        {
            // Fall back to the local keys. The framework refreshes only once a day, and the local keys are at least
            // that fresh if this node was running.
            List<ReplicatedEntry<string, KeyElement>> known = await elements
                .ListAsync(consistency: ReadConsistency.Local)
                .ToListAsync();
            if (known.Count == 0)
            {
                throw;
            }

            Log.ReadLocally(logger, known.Count, exception.Message);
            return known;
        }
    }

    private async Task<string> StoreAsync(KeyElement element, string name)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                // If the name exists, either an earlier attempt with an unknown outcome stored this element, or a
                // different element has the name, and this one needs a new name.
                if (
                    await elements.TrySetAsync(name, element, version: 0) is null
                    && (await elements.GetAsync(name))?.Value != element
                )
                {
                    name = $"{name}-{Guid.NewGuid()}";
                    continue;
                }

                return name;
            }
            catch (UnknownOutcomeException) when (attempt < AttemptsMax)
            {
                // Retrying is safe, because the conditional write can't store the element twice.
            }
        }
    }

    private async Task<bool> DeleteAsync(IEnumerable<Deletable> chosen)
    {
        foreach (Deletable element in chosen)
        {
            try
            {
                await elements.RemoveAsync(element.Name);
            }
            catch (GraftException failure)
            {
                // Stop here: a revocation must not be deleted before the keys that it revokes.
                Log.NotDeleted(logger, element.Name, failure.Message);
                return false;
            }
        }

        return true;
    }

    private sealed class Deletable(ReplicatedEntry<string, KeyElement> entry) : IDeletableElement
    {
        public XElement Element { get; } = XElement.Parse(entry.Value.Xml);

        public int? DeletionOrder { get; set; }

        internal string Name => entry.Key;
    }

    private static partial class Log
    {
        [LoggerMessage(
            1502,
            LogLevel.Warning,
            "Failed to read the latest data protection keys from a quorum. Using this node's local copy (key count: "
                + "{Count}). {Reason}"
        )]
        internal static partial void ReadLocally(ILogger logger, int count, string reason);

        [LoggerMessage(
            1503,
            LogLevel.Warning,
            "Failed to delete data protection key {Name}. The keys after it in deletion order were not deleted "
                + "either. {Reason}"
        )]
        internal static partial void NotDeleted(ILogger logger, string name, string reason);
    }
}

/// <summary>An XML element, exactly as the framework wrote it.</summary>
internal sealed record KeyElement(string Xml);
