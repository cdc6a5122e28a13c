using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// The entities that were detached from a context for a transaction. Changes to them would be silently lost, so this
/// class detects such changes.
/// </summary>
internal sealed class DetachedEntityTracker
{
    private readonly DbContext _context;
    private readonly List<(object Entity, PropertyValues Values)> _entities;

    private DetachedEntityTracker(DbContext context, List<(object Entity, PropertyValues Values)> entities) =>
        (_context, _entities) = (context, entities);

    /// <summary>Detaches all of the context's entities and records their current values.</summary>
    internal static DetachedEntityTracker Of(DbContext context)
    {
        // Skip shared-type entities, whose entry cannot be found from the instance alone.
        var tracker = new DetachedEntityTracker(
            context,
            [
                .. context
                    .ChangeTracker.Entries()
                    .Where(static entry => !entry.Metadata.HasSharedClrType)
                    .Select(static entry => (entry.Entity, entry.CurrentValues.Clone())),
            ]
        );
        context.ChangeTracker.Clear();
        return tracker;
    }

    /// <summary>Verifies that each entity is either unchanged or has been attached to the context again.</summary>
    /// <exception cref="InvalidOperationException">A detached entity was changed.</exception>
    internal void ThrowIfChanged()
    {
        foreach ((object entity, PropertyValues values) in _entities)
        {
            EntityEntry entry = _context.Entry(entity);
            if (entry.State == EntityState.Detached && FindChange(entry.CurrentValues, values) is { } changed)
            {
                throw new InvalidOperationException(
                    $"The transaction function modified {entry.Metadata.DisplayName()}.{changed.Name} on an entity "
                        + "that was loaded before the transaction started, so the change would not be saved. "
                        + "Load the entity inside the function."
                );
            }
        }
    }

    // Skip shadow properties, whose values existed only in the change tracker and were lost when it was cleared.
    private static IProperty? FindChange(PropertyValues now, PropertyValues before) =>
        before.Properties.FirstOrDefault(property =>
            !property.IsShadowProperty() && !property.GetValueComparer().Equals(now[property], before[property])
        );
}
